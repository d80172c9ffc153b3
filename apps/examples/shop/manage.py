#!/usr/bin/env python3
"""Django's commands for the shop's back office (docs/guides/migrating.md). Needs Django 3.2 or later, and psycopg2."""

import os

from django.core.management import execute_from_command_line

os.environ["DJANGO_SETTINGS_MODULE"] = "office.settings"
execute_from_command_line()
