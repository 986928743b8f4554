"""Builds and runs the image, docker-compose.yml, the Helm chart and the .deb without a container engine (docs/kubernetes.md)."""
