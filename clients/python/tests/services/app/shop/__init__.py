"""A shop whose work needs a lock. files.py adds the recipes to it."""
