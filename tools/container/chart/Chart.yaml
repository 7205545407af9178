apiVersion: v2
name: coord
description: A cell of the lock service Coord, which heals by itself
version: 0.13.0
appVersion: "0.13.0"
kubeVersion: ">=1.26.0-0"
