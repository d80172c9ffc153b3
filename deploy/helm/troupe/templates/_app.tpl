{{/* The changes for app.image, whose entry point is `troupe start`: one container has the node, its workers and the pages. */}}

{{/* Returns the name of the Secret with the application's variables. */}}
{{- define "troupe.app.secret" -}}
  {{- .Values.app.secret | default (include "troupe.name" .) -}}
{{- end -}}

{{/* Takes the database from the application's Secret. Its URL is named, so that a pod without one does not start on
SQLite. Takes: the root context, the spec of a node's or the job's pod. */}}
{{- define "troupe.app.setStore" -}}
  {{- $secret := include "troupe.app.secret" (index . 0) }}{{ $pod := index . 1 -}}
  {{- range (first $pod.containers).env -}}
    {{- if eq .name "TROUPE_STORE" }}{{ $_ := set .valueFrom "secretKeyRef" (dict "name" $secret "key" "DATABASE_URL") }}{{ end -}}
  {{- end -}}
  {{- range $pod.volumes -}}
    {{- if eq .name "store-ca" }}{{ $_ := set .secret "secretName" $secret }}{{ end -}}
  {{- end -}}
{{- end -}}

{{/* Returns the changes to the nodes' pod. */}}
{{- define "troupe.app.pod" -}}
containers:
  - name: node
    envFrom:
      - secretRef: {name: {{ include "troupe.app.secret" . | quote }}}
      {{- range .Values.app.envFrom }}
      - {{ toJson . }}
      {{- end }}
    env:
      - {name: PORT, value: "8080"}
      - {name: TROUPE_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
      - {name: TROUPE_SECRET, valueFrom: {secretKeyRef: {name: {{ include "troupe.app.secret" . | quote }}, key: TROUPE_SECRET}}}
      {{- if .Values.acl }}
      - {name: TROUPE_ACL, value: /etc/troupe/access/acl}
      {{- end }}
    ports: [{name: http, containerPort: 8080}]
    # The node's 1536 MiB, and 256 MiB each for the methods and the tasks.
    resources: {requests: {memory: 2Gi}, limits: {memory: 2Gi}}
    volumeMounts:
      - {name: tmp, mountPath: /tmp}
      {{- if .Values.acl }}
      - {name: access, mountPath: /etc/troupe/access, readOnly: true}
      {{- end }}
volumes:
  - {name: tmp, emptyDir: {}}
  {{- if .Values.acl }}
  - {name: access, configMap: {name: {{ include "troupe.name" . }}-access}}
  {{- end }}
{{- end -}}

{{/* Removes the overlay's secret and ACL from a list. Takes: the map that has the list, its key. */}}
{{- define "troupe.app.dropVolumes" -}}
  {{- $into := index . 0 }}{{ $key := index . 1 }}{{ $items := list -}}
  {{- range get $into $key -}}
    {{- if not (has .name (list "secret" "access")) }}{{ $items = append $items . }}{{ end -}}
  {{- end -}}
  {{- $_ := set $into $key $items -}}
{{- end -}}

{{/* Changes the nodes' pod. Kubernetes would expand $(NAME) and $$ in a variable. Takes: the root context, the pod's spec. */}}
{{- define "troupe.app.setPod" -}}
  {{- $root := index . 0 }}{{ $pod := index . 1 }}{{ $node := first $pod.containers -}}
  {{- include "troupe.app.dropVolumes" (list $pod "volumes") -}}
  {{- include "troupe.app.dropVolumes" (list $node "volumeMounts") -}}
  {{- include "troupe.patch" (list $pod (include "troupe.app.pod" $root | fromYaml)) -}}
  {{- range $name, $value := $root.Values.app.env -}}
    {{- if has $name (list "PORT" "DATABASE_URL" "TROUPE_SECRET") -}}
      {{- fail (printf "app.env.%s: PORT is always 8080, and DATABASE_URL and TROUPE_SECRET belong in the Secret %s" $name (include "troupe.app.secret" $root)) -}}
    {{- else if hasPrefix "TROUPE_" $name -}}
      {{- fail (printf "app.env.%s is a node setting; set settings.%s instead" $name (trimPrefix "TROUPE_" $name | lower | replace "_" "-")) -}}
    {{- end -}}
    {{- $text := include "troupe.text" (list (print "app.env." $name) $value) -}}
    {{- include "troupe.setVariable" (list $node $name (replace "$" "$$" $text)) -}}
  {{- end -}}
{{- end -}}

{{/* Adds the HTTP port to the clients' Service or the NetworkPolicy. An ingress controller can be anywhere, and the ACL
guards this port. Takes: the object. */}}
{{- define "troupe.app.openPort" -}}
  {{- if eq .kind "Service" -}}
    {{- include "troupe.patchItem" (list .spec "ports" (dict "name" "http" "port" 8080 "targetPort" "http")) -}}
  {{- else if eq .kind "NetworkPolicy" -}}
    {{- $_ := set .spec "ingress" (append .spec.ingress (dict "ports" (list (dict "port" "http")))) -}}
  {{- end -}}
{{- end -}}
