apiVersion: v2
name: coord
description: A cell of the lock service Coord, which heals by itself
version: 0.14.0
appVersion: "0.14.0"
kubeVersion: ">=1.26.0-0"
