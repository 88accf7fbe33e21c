"""Third-party applications on three nodes, while the nodes are killed."""
