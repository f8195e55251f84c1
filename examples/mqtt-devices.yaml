# IoT devices over MQTT: each has its own topics. A backend stores their readings and sends them commands.
#
#   cotalctl apply mqtt-devices.yaml
#   cotalctl mint device --set device=pump1 -o pump1.creds
#   cotalctl broker run --mqtt 127.0.0.1:1883
#
# A device logs in with any user name. Its password is the JWT, line 2 of the credentials file, so use TLS on a real network.
policy: plant
streams:
  READINGS: {subjects: devices.*.up.>, max_age: 7d}
profiles:
  device:
    publish: devices.{device}.up.>        # topics below devices/pump1/up/
    subscribe: devices.{device}.down.>    # the topic filter devices/pump1/down/#
    connection_types: mqtt
  backend:
    consume: READINGS                     # with a durable consumer named backend
    publish: devices.*.down.>
tests:
  device.pump1:
    can: [publish devices.pump1.up.temperature, subscribe devices.pump1.down.>]
    cannot: [publish devices.pump2.up.>, subscribe devices.pump2.>]
