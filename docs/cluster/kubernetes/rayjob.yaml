# A head for clients and up to three hosts, which run the suite `demo`: kubectl apply -f rayjob.yaml
# Replace REGISTRY in all places. docs/guides/cluster.md#run-on-kubernetes explains the rest.
apiVersion: ray.io/v1
kind: RayJob
metadata:
  name: paxoscope
spec:
  entrypoint: paxoscope run demo --address auto --out /home/ray/paxoscope/demo
  # For the paper: paxoscope reproduce --quick --address auto --out /home/ray/paxoscope/reproduction
  shutdownAfterJobFinishes: false # `kubectl cp` needs the head to fetch the results.
  rayClusterSpec:
    rayVersion: 2.61.0 # The version in the image.
    authOptions: {mode: token} # Anyone who can connect to Ray can run code on it.
    enableInTreeAutoscaling: true # A sweep starts the hosts that it needs.
    autoscalerOptions:
      version: v2 # Version 1 ignores the labels of the groups.
      idleTimeoutSeconds: 300
    headGroupSpec:
      labels: {paxoscope: client_actor} # Clients run here, and no hosts.
      # Otherwise a pod with several interfaces takes the address of its default route.
      rayStartParams: &start {node-ip-address: $POD_IP}
      template:
        metadata:
          labels: {app: paxoscope}
        spec:
          affinity: &affinity # One pod on each machine. With too few machines, pods stay pending.
            podAntiAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector: {matchLabels: {app: paxoscope}}
          hostNetwork: &host_network false # With true, all pods use the network of their machines.
          dnsPolicy: ClusterFirstWithHostNet # Otherwise such pods cannot resolve the head's name.
          securityContext: {fsGroup: 100} # The group of the image's user, who writes to the volume.
          volumes:
            - {name: results, persistentVolumeClaim: {claimName: paxoscope-results}}
          containers:
            - name: ray-head
              image: REGISTRY/paxoscope:3.0.0.dev0
              imagePullPolicy: Always # A rebuilt image has the same tag.
              env: &env
                # By default Ray lowers the priority of its workers, which are measured.
                - {name: RAY_worker_niceness, value: "0"}
                - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
              volumeMounts: # `paxoscope submit` keeps its results there too.
                - {name: results, mountPath: /home/ray/paxoscope}
              # By default these limits are CPU quotas, and other pods run on the same cores. Equal
              # requests and limits of whole cores are exclusive only under the kubelet's `static`
              # CPU manager policy.
              resources:
                requests: {cpu: "8", memory: 16Gi}
                limits: {cpu: "8", memory: 16Gi}
    workerGroupSpecs:
      - groupName: hosts
        replicas: 0
        minReplicas: 0
        maxReplicas: 3
        labels: {paxoscope: host}
        rayStartParams: *start
        template:
          metadata:
            labels: {app: paxoscope}
          spec:
            affinity: *affinity
            hostNetwork: *host_network
            dnsPolicy: ClusterFirstWithHostNet
            containers:
              - name: ray-worker
                image: REGISTRY/paxoscope:3.0.0.dev0
                imagePullPolicy: Always
                env: *env
                resources:
                  requests: {cpu: "4", memory: 8Gi}
                  limits: {cpu: "4", memory: 8Gi}
---
# The results outlive the head and the RayJob. Without a default storage class, add storageClassName.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: paxoscope-results
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 10Gi}
