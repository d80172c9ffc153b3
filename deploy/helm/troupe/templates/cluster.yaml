{{- /* The objects of the overlay, changed as the values say. */ -}}

{{- /* Adds the component worker. Takes: the root context, the pod's spec. */ -}}
{{- define "troupe.addWorker" -}}
  {{- $root := index . 0 }}{{ $pod := index . 1 -}}
  {{- include "troupe.patch" (list $pod (include "troupe.file" (list $root "worker") | fromYaml).spec.template.spec) -}}
  {{- $worker := last $pod.containers -}}
  {{- $_ := set $worker "image" $root.Values.worker.image -}}
  {{- with $port := get $root.Values.settings "probe-listen" | toString | regexFind "[0-9]+$" -}}
    {{- range list $worker.lifecycle.preStop $worker.startupProbe $worker.livenessProbe -}}
      {{- $_ := set .httpGet "port" (int $port) -}}
    {{- end -}}
  {{- end -}}
  {{- range (first (include "troupe.file" (list $root "worker-settings") | fromYaml).configMapGenerator).literals -}}
    {{- include "troupe.setVariable" (prepend (regexSplit "=" . 2) (first $pod.containers)) -}}
  {{- end -}}
{{- end -}}

{{- /* Adjusts the pod's grace period to the settings. Takes: the root context, the pod's spec, the overlay's settings.
With stop-budget, the three times lie within it. The guardian needs 5 s more, and 5 s are to spare. */ -}}
{{- define "troupe.setGrace" -}}
  {{- $settings := (index . 0).Values.settings }}{{ $pod := index . 1 }}{{ $overlay := index . 2 -}}
  {{- $times := dict "stop-linger" $overlay.TROUPE_STOP_LINGER "task-grace" "120s" "stop-timeout" $overlay.TROUPE_STOP_TIMEOUT -}}
  {{- if hasKey $overlay "TROUPE_STOP_BUDGET" -}}
    {{- $times = dict -}}
    {{- $_ := set $pod "terminationGracePeriodSeconds" (add 10 (include "troupe.seconds" (list "stop-budget" $overlay.TROUPE_STOP_BUDGET))) -}}
  {{- end -}}
  {{- range $name, $old := $times -}}
    {{- $new := get $settings $name | toString -}}
    {{- if and $new (not (contains "$(" $new)) -}}
      {{- $more := sub (include "troupe.seconds" (list $name $new)) (include "troupe.seconds" (list $name $old)) -}}
      {{- $_ := set $pod "terminationGracePeriodSeconds" (add $pod.terminationGracePeriodSeconds $more) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- /* Changes the nodes' pod. Takes: the root context, the pod's spec, the overlay's settings. These stand in the pod and
not in a ConfigMap, which Helm would replace under the pods that an update has not reached: a node of the version before
would not start again with a setting that it does not know. */ -}}
{{- define "troupe.setPod" -}}
  {{- $root := index . 0 }}{{ $pod := index . 1 }}{{ $node := first $pod.containers -}}
  {{- $_ := unset $node "envFrom" -}}
  {{- range $name, $value := index . 2 -}}
    {{- include "troupe.setVariable" (list $node $name $value) -}}
  {{- end -}}
  {{- include "troupe.setVariable" (list $node "TROUPE_CLUSTER" (include "troupe.cluster" $root)) -}}
  {{- include "troupe.setCommon" (list $root $pod) -}}
  {{- if $root.Values.worker.image }}{{ include "troupe.addWorker" (list $root $pod) }}{{ end -}}
  {{- if ($root.Values.app).image }}{{ include "troupe.app.setPod" (list $root $pod) }}{{ end -}}
  {{- range $name, $_ := $root.Values.settings -}}
    {{- $value := include "troupe.setting" (list $root $name) -}}
    {{- include "troupe.setVariable" (list $node (print "TROUPE_" (upper $name | replace "-" "_")) $value) -}}
  {{- end -}}
  {{- include "troupe.setGrace" . -}}
  {{- include "troupe.patch" (list $node.resources $root.Values.resources) -}}
  {{- include "troupe.patch" (list $pod $root.Values.pod) -}}
{{- end -}}

{{- $hasReplicas := not (kindIs "invalid" .Values.replicas) -}}
{{- if and (eq .Values.overlay "sqlite-dev") $hasReplicas (gt (int .Values.replicas) 1) -}}
  {{- fail "the overlay sqlite-dev supports only one replica; use the overlay postgres or ha for more" -}}
{{- end -}}
{{- if and .Values.acl (ne .Values.overlay "ha") (not (.Values.app).image) -}}
  {{- fail "acl needs the overlay ha or app.image, which identify callers; set one of them or remove acl" -}}
{{- end -}}
{{- if and (.Values.app).image .Values.worker.image -}}
  {{- fail "app.image starts its own workers; remove worker.image" -}}
{{- end -}}
{{- if and (not (.Values.app).image) (or (.Values.ingress).enabled (.Values.app).secret (.Values.app).env (.Values.app).envFrom) -}}
  {{- fail "ingress and the values under app need app.image; set it to the image of your application" -}}
{{- end -}}

{{- $name := include "troupe.name" . }}{{ $objects := list }}{{ $settings := dict -}}
{{- range include "troupe.file" (list . .Values.overlay) | splitList "\n---\n" -}}
  {{- $object := fromYaml . -}}
  {{- if hasPrefix (print $name "-settings") $object.metadata.name -}}
    {{- $settings = $object.data -}}
  {{- else if not (and ($.Values.app).image (eq $object.metadata.name (print $name "-access"))) -}}
    {{- $objects = append $objects $object -}}
  {{- end -}}
{{- end -}}

{{- if (.Values.app).image -}}
  {{- $settings = omit $settings "TROUPE_KINDS" "TROUPE_CLUSTER_SECRET_FILE" "TROUPE_HTTP_LISTEN" "TROUPE_HTTP_TLS" "TROUPE_ACL" "TROUPE_INSECURE" -}}
{{- end -}}
{{- /* 25 s let Helm replace five pods with running tasks within its default timeout of five minutes. */ -}}
{{- with include "troupe.setting" (list . "stop-budget") | default (empty (.Values.app).image | ternary "" "25s") -}}
  {{- if ne (include "troupe.seconds" (list "stop-budget" .)) "0" -}}
    {{- $settings = set (omit $settings "TROUPE_STOP_LINGER" "TROUPE_STOP_TIMEOUT" "TROUPE_DRAIN_TIMEOUT") "TROUPE_STOP_BUDGET" . -}}
  {{- end -}}
{{- end -}}

{{- range $objects -}}
  {{- if eq .kind "StatefulSet" -}}
    {{- $template := .spec.template -}}
    {{- if $hasReplicas }}{{ $_ := set .spec "replicas" (int $.Values.replicas) }}{{ end -}}
    {{- with $.Values.podAnnotations }}{{ $_ := set $template.metadata "annotations" . }}{{ end -}}
    {{- include "troupe.setPod" (list $ $template.spec $settings) -}}
  {{- else if and $.Values.acl (eq .metadata.name (print $name "-access")) -}}
    {{- $_ := set .data "acl" $.Values.acl -}}
  {{- else if and ($.Values.app).image (eq .metadata.name $name) -}}
    {{- include "troupe.app.openPort" . -}}
  {{- end -}}
  {{- include "troupe.document" (list $ .) -}}
{{- end }}
