"""Lets the scripts of this folder import the package ../support."""
__path__ = [__file__.rsplit("/", 2)[0] + "/support"]
