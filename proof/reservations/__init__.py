"""Two small models of reservations, whose states explore.py visits one by one."""
