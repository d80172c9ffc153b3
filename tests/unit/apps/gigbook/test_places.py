#!/usr/bin/env python3
"""apps/gigbook/data/places-to-calls: files as people and spreadsheets save them, and wrong ones, of which the line is named.

    test_places.py SOURCE_DIR
"""
import json
import os
import subprocess
import sys
import tempfile

PROGRAM = os.path.join(sys.argv[1], "apps/gigbook/data/places-to-calls")
HEAD = "geonameid\tname\tcountry\tpopulation\tlongitude\tlatitude\n"
ROW = "1\tSüd\tDE\t8022\t1.5\t42.25\n"
PAYLOAD = {"name": "Süd", "country": "DE", "latitude": 42.25, "longitude": 1.5, "population": 8022}


def run(data):
    with tempfile.NamedTemporaryFile(suffix=".tsv") as file:
        file.write(data)
        file.flush()
        done = subprocess.run([PROGRAM, file.name], stdout=subprocess.PIPE, stderr=subprocess.PIPE, encoding="utf-8", check=False)
        return done.returncode, done.stdout, done.stderr.replace(file.name, "FILE")


def test_saved_files():
    plain = (HEAD + ROW).encode()
    for data in (plain, b"\xef\xbb\xbf" + plain, plain.replace(b"\n", b"\r\n"), plain.replace(b"\n", b"\r"), plain + b"\n\n",
                 plain.replace("Süd".encode(), '"Süd"'.encode()), plain.replace(b"name\t", b"Name\t"),
                 "latitude\tnote\tlongitude\tpopulation\tcountry\tname\tgeonameid\n42.25\tx\t1.5\t8022\tDE\tSüd\t1".encode()):
        code, out, error = run(data)
        lines = [json.loads(line) for line in out.splitlines()]
        assert (code, error) == (0, ""), (data, error)
        assert lines == [{"entity": "venue/1", "method": "create", "payload": PAYLOAD}], (data, lines)


def test_wrong_lines():
    for old, new, why in (("42.25", "42,25", "FILE:3: latitude: '42,25' is no number such as 48.85"),
                          ("42.25", "nan", "FILE:3: latitude: 'nan' is no number"), ("42.25", "91", "latitude: 91 is not from -90 to 90"),
                          ("8022", "8.022,5", "FILE:3: population: '8.022,5' is no number"), ("8022", "0.5", "is no whole number"),
                          ("8022", "8.000", "FILE:3: population: the point in '8.000' may mark thousands"),
                          ("1\tS", "3.04E+06\tS", "FILE:3: geonameid: '3.04E+06' is not"),
                          ("\tDE", "", "FILE:3: has 5 columns, and the first line has 6"), ("DE", "Germany", "FILE:3: country: 'Germany' is"),
                          ("1\tS", "1.0\tS", "FILE:3: geonameid: '1.0' is not"), ("Süd", "", "FILE:3: name: '' is not a name")):
        code, out, error = run((HEAD + ROW + ROW.replace(old, new, 1)).encode())
        assert code == 1 and out.count("\n") == 1, (new, code, out)
        assert why in error and "Traceback" not in error, (new, error)
    for data, why in (((HEAD + ROW).encode("latin-1"), "FILE:2: not UTF-8: save the file as UTF-8"), (b"", "FILE:1: this line must name"),
                      (HEAD.encode(), "FILE: there is no place in it"), ((HEAD + ROW).encode("utf-16"), "FILE:1: this line must name"),
                      (HEAD.replace("name\t", "").encode(), "there is no name")):
        code, _out, error = run(data)
        assert code == 1 and why in error and "Traceback" not in error, (data, error)


def test_first_slot():
    for text, code, part in (("2027-01-01T20:00:00.000Z", 0, "2027-01-01T20:00Z"), ("2027-01-01 21:30+01:30", 0, "2027-01-01T20:00Z"),
                             ("2027-01-01t20:00z", 0, "2027-01-01T20:00Z"), ("2027-01-01T20:00", 2, "write 2027-01-01T20:00Z for UTC"),
                             ("2027-01-01T20:00:30Z", 2, "write 2027-01-01T20:00Z"), ("soon", 2, "is not like")):
        done = subprocess.run([PROGRAM, "--limit", "1", "--bookings", "1", "--first", text], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, encoding="utf-8", check=False)
        assert done.returncode == code and part in done.stdout, (text, done.stdout)


test_saved_files()
test_first_slot()
test_wrong_lines()
