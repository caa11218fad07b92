"""Kubernetes as a judge of the store: its storage tests, a control plane, and the manual's move from etcd.

`make test-kubernetes-storage` and `make test-kubernetes-cluster` install the programs and run these tests.
Every program listens on loopback and writes only below the test's folder.
"""
