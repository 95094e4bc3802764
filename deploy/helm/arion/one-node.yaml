# For kind, minikube and other single-node clusters: helm install arion . -f one-node.yaml
# Add --set tls.secret=NAME to require logins, or --set settings.tls.mode=accept to allow everybody.
# There are three replica servers, so that tables can be created with the default of three replicas.
image: {repository: arion, pullPolicy: Never}
meta:
  replicas: 1
  storage: 1Gi
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 512Mi}
replica:
  storage: 5Gi
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 1Gi}
antiAffinity: preferred
zone: {from: none}
minReadySeconds: 5
# Evicted pods would have nowhere to go, so draining the node would never finish.
disruptionBudget: false
