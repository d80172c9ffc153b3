{{/* Returns the name of the release's StatefulSet, with which all its other names begin. It is the value of the label
that selects its pods, too; the suffix keeps that apart from the labels of the application's own pods. */}}
{{- define "troupe.name" -}}
  {{- $name := contains "troupe" .Release.Name | ternary .Release.Name (print .Release.Name "-troupe") -}}
  {{- if gt (len $name) 52 -}}
    {{- fail (printf "%s is too long for a StatefulSet name (at most 52 characters); use a shorter release name" $name) -}}
  {{- end -}}
  {{- $name -}}
{{- end -}}

{{/* Returns the cluster's name. Releases that share a database must not have the same. */}}
{{- define "troupe.cluster" -}}
  {{- include "troupe.setting" (list . "cluster") | default (include "troupe.name" .) -}}
{{- end -}}

{{/* Returns a file of the folder overlays, with the names of this release. Takes: the root context, the file's name. */}}
{{- define "troupe.file" -}}
  {{- $root := index . 0 -}}
  {{- $root.Files.Get (printf "overlays/%s.yaml" (index . 1))
      | replace "__NAME__" (include "troupe.name" $root) | replace "__CLUSTER__" (include "troupe.cluster" $root) -}}
{{- end -}}

{{/* Changes a map in place. Takes: the map, the changes. Maps are merged, lists of items with names are merged by these,
and all else is replaced. A probe or a hook has only one action, so a new action removes the old one. */}}
{{- define "troupe.patch" -}}
  {{- $into := index . 0 }}{{ $actions := list "exec" "grpc" "httpGet" "sleep" "tcpSocket" -}}
  {{- range $key, $new := index . 1 -}}
    {{- if and (has $key $actions) (kindIs "map" $new) -}}
      {{- range without $actions $key }}{{ $_ := unset $into . }}{{ end -}}
    {{- end -}}
    {{- $old := get $into $key -}}
    {{- if and (kindIs "map" $old) (kindIs "map" $new) -}}
      {{- include "troupe.patch" (list $old $new) -}}
    {{- else if and (kindIs "slice" $old) (has $key (list "containers" "initContainers" "env" "volumes" "volumeMounts" "ports")) -}}
      {{- range $new -}}
        {{- include "troupe.patchItem" (list $into $key .) -}}
      {{- end -}}
    {{- else if kindIs "invalid" $new -}}
      {{- $_ := unset $into $key -}}
    {{- else -}}
      {{- $_ := set $into $key (deepCopy $new) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{/* Puts an item into a list. Takes: the map that has the list, its key, the item. A container is merged with that of its
name. Other items replace theirs and go to the end, where a variable can refer to all others. */}}
{{- define "troupe.patchItem" -}}
  {{- $into := index . 0 }}{{ $key := index . 1 }}{{ $item := index . 2 -}}
  {{- $id := eq $key "volumeMounts" | ternary "mountPath" "name" -}}
  {{- $items := list }}{{ $merged := false -}}
  {{- range get $into $key -}}
    {{- if ne (get . $id) (get $item $id) -}}
      {{- $items = append $items . -}}
    {{- else if hasSuffix "ontainers" $key -}}
      {{- include "troupe.patch" (list . $item) -}}
      {{- $items = append $items . }}{{ $merged = true -}}
    {{- end -}}
  {{- end -}}
  {{- $_ := set $into $key ($merged | ternary $items (append $items (deepCopy $item))) -}}
{{- end -}}

{{/* Sets a variable. Takes: the container, the name, the text. */}}
{{- define "troupe.setVariable" -}}
  {{- include "troupe.patchItem" (list (index . 0) "env" (dict "name" (index . 1) "value" (index . 2))) -}}
{{- end -}}

{{/* Returns a value that has to be text. YAML reads 007 as 7 and no as false, and the original is lost. Only an integer
from --set is exact. Takes: the value's path, the value. */}}
{{- define "troupe.text" -}}
  {{- $value := index . 1 -}}
  {{- if not (or (kindIs "string" $value) (kindIs "int64" $value)) -}}
    {{- fail (printf "%s: expected text, but YAML read the value as %s; put it in quotes, or use --set-string" (index . 0) (toJson $value)) -}}
  {{- end -}}
  {{- $value -}}
{{- end -}}

{{/* Returns a setting as the node reads it. YAML has made booleans of on and off, and floats of numbers, which are exact
below 2^53. Takes: the root context, the setting's name. */}}
{{- define "troupe.setting" -}}
  {{- $root := index . 0 }}{{ $name := index . 1 }}{{ $value := get $root.Values.settings $name -}}
  {{- if kindIs "bool" $value -}}
    {{- $value | ternary "on" "off" -}}
  {{- else if and (kindIs "float64" $value) (lt (maxf $value (mulf $value -1)) 9007199254740992.0) -}}
    {{- int64 $value -}}
  {{- else -}}
    {{- include "troupe.text" (list (print "settings." $name) $value) -}}
  {{- end -}}
{{- end -}}

{{/* Returns a duration in whole seconds, rounded up. Takes: the setting's name, its value. */}}
{{- define "troupe.seconds" -}}
  {{- $text := index . 1 | toString | nospace | replace "," "." -}}
  {{- if not (regexMatch "^(0|[0-9]*[.]?[0-9]+(ms|s|m|h))$" $text) -}}
    {{- fail (printf "%s: expected a duration like 30s, 10m or 1h, not %s" (index . 0) $text) -}}
  {{- end -}}
  {{- $unit := get (dict "" 0 "ms" 0.001 "s" 1 "m" 60 "h" 3600) (regexFind "[a-z]+" $text) -}}
  {{- regexFind "[0-9.]+" $text | mulf $unit | ceil | int64 -}}
{{- end -}}

{{/* Gives a pod what nodes and the job have in common. Takes: the root context, the pod's spec. */}}
{{- define "troupe.setCommon" -}}
  {{- $values := (index . 0).Values }}{{ $pod := index . 1 -}}
  {{- $_ := set (first $pod.containers) "image" (($values.app).image | default $values.image) -}}
  {{- with $values.imagePullSecrets }}{{ $_ := set $pod "imagePullSecrets" . }}{{ end -}}
  {{- if ne $values.overlay "sqlite-dev" -}}
    {{- include "troupe.setVariable" (list (first $pod.containers) "PGSSLMODE" $values.sslmode) -}}
    {{- if ($values.app).image }}{{ include "troupe.app.setStore" . }}{{ end -}}
  {{- end -}}
{{- end -}}

{{/* Returns an object as a document of YAML. Takes: the root context, the object. Only its own labels are added to, as
those of selectors cannot be changed. */}}
{{- define "troupe.document" -}}
  {{- $release := (index . 0).Release }}{{ $object := index . 1 -}}
  {{- $labels := dict "app.kubernetes.io/instance" $release.Name "app.kubernetes.io/managed-by" $release.Service -}}
  {{- include "troupe.patch" (list $object.metadata (dict "namespace" $release.Namespace "labels" $labels)) }}
---
{{ toYaml $object }}
{{- end -}}
