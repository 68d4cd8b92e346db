// Package kubernetes tests the Helm chart and the image on a real Kubernetes node. The tests follow the procedures in
// docs/operating/kubernetes.md. They need the build tag kubernetes, and run inside the script node: use
// `make kubernetes`.
package kubernetes
