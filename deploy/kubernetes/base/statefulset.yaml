apiVersion: apps/v1
kind: StatefulSet
metadata: {name: kv, labels: {app: kv}}
spec:
  serviceName: kv
  replicas: 3                     # see Scaling in docs/operating/kubernetes.md before you change it
  podManagementPolicy: Parallel   # no node is ready before a second one runs
  selector: {matchLabels: {app: kv}}
  template:
    metadata: {labels: {app: kv}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 45   # a clean stop takes up to --handover-timeout (20 s) plus about 7 s
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: kv}}}
      containers:
        - name: node
          image: paxoskv
          args:
            # A member is named after its pod, so it keeps its identity when its address changes.
            - node1@$(PAXOSKV_HOST)
            - --size=3
            - --port=9100
            - --discover=dns://node1@_kv._tcp.kv.$(NAMESPACE).svc.cluster.local
            - --data-dir=/data
            - --http=:8080
            # These fit the memory limit below; raise them together. For a quota that fits the
            # volume, add stored=600M.
            - --limits=under-way=48M,subscriptions=64M
            - --no-shell
          env:   # "kubectl exec kv-0 -- /node COMMAND" uses these too
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: PAXOSKV_HOST, value: $(POD).kv.$(NAMESPACE).svc.cluster.local}
            - {name: PAXOSKV_COOKIE, valueFrom: {secretKeyRef: {name: kv, key: cookie}}}
            - {name: PAXOSKV_FORMER_COOKIE, valueFrom: {secretKeyRef: {name: kv, key: former, optional: true}}}
            - {name: PAXOSKV_HTTP_TOKEN, valueFrom: {secretKeyRef: {name: kv, key: token}}}
            # A pod does not start without TLS (../tls), unless the secret has plaintext=true.
            - {name: PAXOSKV_PLAINTEXT, valueFrom: {secretKeyRef: {name: kv, key: plaintext, optional: true}}}
            - {name: GOMEMLIMIT, value: 750MiB}   # Go exceeds it during a collection, and sockets count too
          ports:
            - {name: kv, containerPort: 9100}
            - {name: epmd, containerPort: 4369}
            - {name: http, containerPort: 8080}
          # Keys and short values are in memory: see docs/operating/sizing.md.
          # There is no CPU limit, because throttling delays votes.
          resources:
            requests: {cpu: 250m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # A node is live while it loads its data. It may take an hour to listen, and be unresponsive
          # for a minute. Restarting busy nodes could cost the quorum.
          startupProbe: {httpGet: {path: /livez, port: http}, periodSeconds: 2, failureThreshold: 1800}
          livenessProbe: {httpGet: {path: /livez, port: http}, timeoutSeconds: 10, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: http}, timeoutSeconds: 5, periodSeconds: 5}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}
