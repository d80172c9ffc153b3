# Made from deploy/k8s by deploy/helm/make-chart.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: __NAME__
spec:
  template:
    spec:
      containers:
        - name: node
          volumeMounts:
            - name: workers
              mountPath: /run/troupe
        - name: worker
          image: troupe-worker
          env:
            - name: TROUPE_WORKER_SOCKET
              value: /run/troupe/workers
          # The node answers this container's hook and probes, so the image needs no shell and no HTTP server. The port is
          # a number because Kubernetes looks up port names only in the same container.
          # A stopping node still needs its worker, so SIGTERM waits until the node has stopped.
          lifecycle:
            preStop:
              httpGet:
                path: /stoppedz
                port: 7781
          # Holds off the liveness probe, without a time limit, until the node is up and a hung worker has been replaced.
          startupProbe:
            httpGet:
              path: /livez?workers
              port: 7781
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 1000000000
          # Fails after the node has dropped a hung worker. It also fails while the node is down, so it allows a minute for
          # the node to restart.
          livenessProbe:
            httpGet:
              path: /livez?workers
              port: 7781
            periodSeconds: 5
            timeoutSeconds: 2
            failureThreshold: 12
            # Cuts the preStop hook short, as the node is not stopping.
            terminationGracePeriodSeconds: 1
          # For two processes, one with the methods and one with the tasks. The smaller the memory request, the higher the
          # OOM score. Keep it below the node's.
          resources:
            requests:
              cpu: 250m
              memory: 256Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: workers
              mountPath: /run/troupe
            - name: worker-tmp
              mountPath: /tmp
      volumes:
        # Only the two containers reach the socket in it.
        - name: workers
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: worker-tmp
          emptyDir: {}
