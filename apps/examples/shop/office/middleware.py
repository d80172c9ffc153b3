"""All that the back office knows of Troupe: a write to rows of a taken entity gives a message, not a page 500."""

from django.contrib import messages
from django.shortcuts import redirect
from django.utils.deprecation import MiddlewareMixin


class KeptByTroupe(MiddlewareMixin):
    def process_exception(self, request, exception):
        diag = getattr(exception.__cause__, "diag", None)  # of psycopg 2 and 3
        if diag is None or diag.sqlstate != "TM100" or request.method != "POST":
            return None
        messages.error(request, f"Not saved. {diag.message_primary}")
        return redirect(request.get_full_path())
