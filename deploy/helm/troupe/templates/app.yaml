{{- /* The objects that only app.image has. */ -}}
{{- $name := include "troupe.name" . -}}

{{- if and (.Values.app).image .Values.acl -}}
  {{- include "troupe.document" (list . (dict "apiVersion" "v1" "kind" "ConfigMap"
      "metadata" (dict "name" (print $name "-access")) "data" (dict "acl" .Values.acl))) -}}
{{- end -}}

{{- if (.Values.ingress).enabled -}}
  {{- $ingress := .Values.ingress -}}
  {{- $host := required "ingress.host: expected the application's host name, such as shop.example.com" $ingress.host | trim | lower -}}
  {{- if not (regexMatch "^([*][.])?[a-z0-9.-]+$" $host) -}}
    {{- fail (printf "ingress.host: expected a host name without scheme, port or path, not %s" $host) -}}
  {{- end -}}
  {{- $backend := dict "service" (dict "name" $name "port" (dict "name" "http")) -}}
  {{- $paths := list (dict "path" "/" "pathType" "Prefix" "backend" $backend) -}}
  {{- $metadata := dict "name" $name }}{{ $spec := dict "rules" (list (dict "host" $host "http" (dict "paths" $paths))) -}}
  {{- with $ingress.annotations }}{{ $_ := set $metadata "annotations" . }}{{ end -}}
  {{- with $ingress.className }}{{ $_ := set $spec "ingressClassName" . }}{{ end -}}
  {{- with $ingress.tlsSecret }}{{ $_ := set $spec "tls" (list (dict "hosts" (list $host) "secretName" .)) }}{{ end -}}
  {{- include "troupe.document" (list . (dict "apiVersion" "networking.k8s.io/v1" "kind" "Ingress" "metadata" $metadata "spec" $spec)) -}}
{{- end }}
