"""The loads of the lane `queues`."""
