apiVersion: apps/v1
kind: StatefulSet
metadata: {name: kv}
spec:
  template:
    spec:
      containers:
        - name: node
          env:
            - {name: PAXOSKV_TLS_CERT, value: /tls/tls.crt}
            - {name: PAXOSKV_TLS_KEY, value: /tls/tls.key}
            - {name: PAXOSKV_TLS_CA, value: /tls/ca.crt}
          # The kubelet has no client certificate. Its probes pass because the node has an HTTP
          # token.
          startupProbe: {httpGet: {scheme: HTTPS}}
          livenessProbe: {httpGet: {scheme: HTTPS}}
          readinessProbe: {httpGet: {scheme: HTTPS}}
          volumeMounts:
            - {name: tls, mountPath: /tls, readOnly: true}   # no subPath, which would never be updated
      volumes:
        - {name: tls, secret: {secretName: kv-tls, defaultMode: 0440}}
