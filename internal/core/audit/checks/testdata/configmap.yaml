---
# Source: nats/templates/service.yaml
apiVersion: v1
kind: Service
metadata: {name: nats}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: nats-config
data:
  nats.conf: |
    {
      "cluster": {
        "name": "nats",
        "port": 6222
      },
      include ./auth.conf;
      "server_name": $SERVER_NAME,
      "port": 4222
    }
  auth.conf: |
    authorization { users: [
      {user: app, password: Hidden-1, permissions: {publish: app.in, subscribe: app.out}}
    ] }
