# A stand-in for the chart of NATS. It takes the same values, and renders only the server's configuration.
apiVersion: v2
name: nats
version: 0.1.0
