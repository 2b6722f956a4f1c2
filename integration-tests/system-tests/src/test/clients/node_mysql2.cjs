// An application with mysql2 and the timeouts of connect-application.md: node node_mysql2.cjs USER PASSWORD TIMEOUT_SECONDS
// Its input and responses are those of py_mysql.py.
const mysql = require('mysql2/promise');
const readline = require('node:readline');

const [user, password, seconds] = process.argv.slice(2);
const timeout = Number(seconds) * 1000;

(async () => {
  let connection = null;
  for await (const line of readline.createInterface({input: process.stdin})) {
    const [host, port, row] = line.split(' ');
    try {
      connection ??= await mysql.createConnection({host, port, user, password, connectTimeout: timeout});
      await connection.query({sql: 'INSERT INTO app.writes (id) VALUES (?)', timeout}, [row]);
      console.log(0);
    } catch (error) {
      // After a timeout, mysql2 keeps the connection, and queues every later query behind the lost one.
      if (error.fatal || error.code === 'PROTOCOL_SEQUENCE_TIMEOUT') {
        connection?.destroy();
        connection = null;
      }
      console.log(connection ? error.errno : -1);
    }
  }
})();
