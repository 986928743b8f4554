"""Runs the image, docker-compose.yml and the Helm chart without a container engine (docs/kubernetes.md)."""
