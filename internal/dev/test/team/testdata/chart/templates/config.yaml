{{- /* The paths are relative to the folder in which the server runs. */ -}}
{{- $conf := deepCopy .Values.config.merge }}
{{- with .Values.config.resolver }}
  {{- if .enabled }}
    {{- $_ := set $conf "resolver" (mergeOverwrite (dict "dir" "resolver") .merge) }}
  {{- end }}
{{- end }}
{{- with .Values.config.jetstream }}
  {{- if .enabled }}
    {{- $memory := ternary 1073741824 0 (dig "memoryStore" "enabled" false .) }}
    {{- $_ := set $conf "jetstream" (mergeOverwrite (dict "store_dir" "data" "max_memory_store" $memory) (.merge | default dict)) }}
  {{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-config
data:
  nats.conf: {{ toPrettyJson $conf | quote }}
