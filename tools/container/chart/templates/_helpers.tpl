{{/* After `helm upgrade --reuse-values`, values that the old chart lacked are missing. So each has its default here too. */}}

{{/* The name of the objects, and so of the volumes. It is looked up once for each file. */}}
{{- define "coord.name" -}}
{{- if not (hasKey . "coordName") }}
{{- $_ := set . "coordName" (include "coord.findName" .) }}
{{- end }}
{{- .coordName }}
{{- end }}

{{/* A new name would be an empty cell. Chart 0.4.0 always took the release's name. */}}
{{- define "coord.findName" -}}
{{- $release := .Release.Name }}
{{- $default := ternary (print $release "-" (lower .Chart.Name)) $release (contains "/charts/" .Template.BasePath) }}
{{- $wanted := toString (.Values.objectName | default .Values.fullnameOverride | default $default) }}
{{- $listing := lookup "v1" "ConfigMap" .Release.Namespace "" }}
{{- $installed := list }}
{{- range $listing.items }}
{{- $owner := dig "metadata" "annotations" "meta.helm.sh/release-name" .metadata.name . }}
{{- $isCell := and (hasKey (.data | default dict) "coordd.conf") (eq (dig "metadata" "labels" "app.kubernetes.io/name" "" .) "coord") }}
{{- /* With objectName, a release may add a second cell as another dependency. */}}
{{- $counts := or (not $.Values.objectName) (eq (dig "metadata" "annotations" "coord/chart" "" .) $.Template.BasePath) }}
{{- if and $isCell (eq $owner $release) $counts }}
{{- $installed = append $installed .metadata.name }}
{{- end }}
{{- end }}
{{- if and (not $listing) (not .Values.objectName) (ne $wanted $release) }}
{{- fail (printf "Helm cannot see the cluster, and a wrong name would give this cell empty volumes. Set objectName=%s for %s if its pods are named %s-0 and so on, as chart 0.4.0 named them. Otherwise set objectName=%s" $release .Chart.Name $release $wanted) }}
{{- else if or (not $installed) (has $wanted $installed) }}
{{- $wanted }}
{{- else if and (has $release $installed) (not .Values.objectName) }}
{{- $release }}
{{- else }}
{{- fail (printf "the name %s would give this cell empty volumes. Set objectName=%s for %s to keep its data" $wanted (join " or " $installed) .Chart.Name) }}
{{- end }}
{{- end }}

{{/* YAML and --set make a number of a tag of digits. */}}
{{- define "coord.image" -}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion }}
{{- print (.Values.image.repository | default "coord") ":" (toJson $tag | trimAll "\"") }}
{{- end }}

{{- define "coord.selector" -}}
app.kubernetes.io/name: coord
app.kubernetes.io/instance: {{ include "coord.name" . | quote }}
{{- end }}

{{/* Takes the context and further labels. */}}
{{- define "coord.labels" -}}
{{- $top := first . }}
{{- merge (include "coord.selector" $top | fromYaml) (last . | default dict) ($top.Values.commonLabels | default dict) | toYaml }}
{{- end }}

{{- define "coord.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "coord.labels" (list . dict) | nindent 2 }}
{{- end }}

{{- define "coord.domain" -}}
{{ include "coord.name" . }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "coord.cell" -}}
{{ .Values.cell | default (printf "%s/%s" .Release.Namespace (include "coord.name" .) | sha256sum | trunc 32) }}
{{- end }}

{{/* "yes" until an upgrade has found a ready pod. Only then is it certain that the cell was founded. */}}
{{- define "coord.isNew" -}}
{{- $name := include "coord.name" . }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $wasNew := lookup "v1" "ConfigMap" .Release.Namespace $name | dig "metadata" "annotations" "coord/new" "" }}
{{- if or .Release.IsInstall (and $wasNew (not (dig "status" "readyReplicas" 0 $set))) }}yes{{ end }}
{{- end }}

{{- define "coord.founding" -}}
{{ .Values.founding | default "never" }}
{{- end }}

{{/* With fewer nodes, a pod waits. An installation that already runs on fewer must go on running.
     A tool that only renders the chart may be upgrading such a one. */}}
{{- define "coord.minNodes" -}}
{{- $name := include "coord.name" . }}
{{- $rules := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "template" "spec" "topologySpreadConstraints" list }}
{{- $nodes := dict }}
{{- if and $rules (lt (int (dig "minDomains" 1 (first $rules))) 3) }}
{{- range $i := until (int .Values.replicas) }}
{{- with lookup "v1" "Pod" $.Release.Namespace (print $name "-" $i) | dig "spec" "nodeName" "" }}
{{- $nodes = set $nodes . true }}
{{- end }}
{{- end }}
{{- end }}
{{- $mayBeFewer := or (has (len $nodes) (list 1 2)) (not (lookup "v1" "ConfigMap" .Release.Namespace "")) }}
{{- .Values.minNodes | default (ternary 1 3 $mayBeFewer) }}
{{- end }}

{{/* CoreDNS caches an address for 30 s. Unlike the other empty values, 0 does not mean the default.
     A single pod has no peers, and its pause would be an outage. */}}
{{- define "coord.pauseSeconds" -}}
{{- $seconds := .Values.minReadySeconds | default (ternary 0 35 (eq (toString .Values.minReadySeconds) "0")) | int }}
{{- if and $seconds (gt (int .Values.replicas) 1) }}
{{- if regexMatch ":0[.]([0-9]|1[0-2])[.][0-9]+$" (include "coord.image" .) }}
{{- fail "image.tag: images before 0.13.0 lack the program with which this chart paces restarts. Set a newer tag, or use that release's chart" }}
{{- end }}
{{- $seconds }}
{{- end }}
{{- end }}

{{/* The servers' setting tls. YAML reads an unquoted `off` as false. */}}
{{- define "coord.tls" -}}
{{- $given := dig "tls" nil (.Values.settings | default dict) }}
{{- $mode := ternary .Values.tls.mode $given (kindIs "invalid" $given) }}
{{- $mode = ternary "off" ($mode | default "require" | toString) (eq (toString $mode) "false") }}
{{- if not (or .Values.tls.secret $given (eq $mode "off")) }}
{{- fail "the cell has no certificates. Set tls.secret to a Secret that has them; see Install in docs/operate/kubernetes.md. To upgrade a cell that runs without TLS, or to install one, set tls.mode=off. Whoever reaches such a cell can read and change everything" }}
{{- end }}
{{- $mode }}
{{- end }}

{{/* The settings that a server reads only at its start. A change restarts the pods. */}}
{{- define "coord.settings" -}}
{{- $own := dict "cell" (include "coord.cell" .) "listen" "0.0.0.0:7400" "metrics_listen" "0.0.0.0:7480" }}
{{- if .Values.tls.secret }}
{{- $own = merge $own (dict "tls_dir" "/etc/coord-tls" "tls_members" (print "*=" .Values.tls.name)) }}
{{- end }}
{{- if .Values.backup.claim }}
{{- $own = set $own "backup_dir" "/var/backups/coord" }}
{{- end }}
{{- range $key, $value := .Values.settings | default dict }}
{{- if has $key (list "cell" "dir" "founding" "members" "memory" "seat") }}
{{- fail (printf "settings.%s: the chart sets this itself" $key) }}
{{- end }}
{{- if regexMatch "[\r\n]" (print $key $value) }}
{{- fail (printf "settings.%s: a setting has one line" $key) }}
{{- end }}
{{- if not (kindIs "invalid" $value) }}
{{- $own = set $own $key (ternary $value (int64 $value) (kindIs "string" $value)) }}
{{- end }}
{{- end }}
{{- range $key, $value := set $own "tls" (include "coord.tls" .) }}
{{ $key }} = {{ $value }}
{{- end }}
{{- end }}
