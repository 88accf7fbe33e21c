"""Tests of TLS, SASL, ACLs and quotas, and the parts of the lane `security`."""
