"""The requests and expected outcomes of `test_authorization.py`."""
