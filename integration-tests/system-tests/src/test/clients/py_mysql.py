"""An application with PyMySQL at its defaults, apart from any timeout: python3 py_mysql.py USER PASSWORD TIMEOUT_SECONDS

Like a pool, it keeps its connection until that is lost. Each input line is "HOST PORT ID": the current address of the primary's DNS name, and a
row to insert. The response is 0 if the row was written, the server's error code if it was rejected, or -1 if the connection was lost.
"""

import sys

import pymysql

user, password, seconds = sys.argv[1:]
timeouts = dict.fromkeys(["connect_timeout", "read_timeout", "write_timeout"], int(seconds)) if int(seconds) else {}
connection = None
for line in sys.stdin:
    host, port, row = line.split()
    if connection is None or not connection.open:
        connection = pymysql.connect(host=host, port=int(port), user=user, password=password, **timeouts)
    try:
        with connection.cursor() as cursor:
            cursor.execute("INSERT INTO app.writes (id) VALUES (%s)", row)
        connection.commit()
        print(0, flush=True)
    except pymysql.MySQLError as error:
        print(error.args[0] if connection.open else -1, flush=True)
