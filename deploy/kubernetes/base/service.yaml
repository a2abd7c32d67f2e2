apiVersion: v1
kind: Service
metadata: {name: kv, labels: {app: kv}}
spec:
  clusterIP: None
  publishNotReadyAddresses: true   # the nodes must find each other before they are ready
  selector: {app: kv}
  ports:
    - {name: kv, port: 9100}       # creates the SRV records _kv._tcp.kv
    - {name: http, port: 8080}
