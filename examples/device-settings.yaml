# Settings of many devices in one bucket. Each device reads, watches and writes its own keys; the fleet manager reaches all.
#
#   cotalctl apply device-settings.yaml
#   cotalctl mint device --set device=router1 -o router1.creds
policy: fleet
buckets:
  settings: {history: 5}
profiles:
  device:
    kv: {bucket: settings, keys: "{device}.>", do: [read, write]}   # watch router1.>, not the whole bucket
  manager:
    kv: {bucket: settings, do: [read, write]}
tests:
  device.router1:
    can: [kv read settings router1.wifi, kv write settings router1.wifi]
    cannot: [kv read settings router2.>]
