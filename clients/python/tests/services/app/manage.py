#!/usr/bin/env python
from shop.migrating import main

main()
