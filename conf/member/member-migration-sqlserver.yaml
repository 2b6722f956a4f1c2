# UNTESTED: these statements have never been run on SQL Server. Try them on a copy of your database first.
# member-migration.yaml describes each key, and member-migration-sqlserver.sql prepares the database.
listen: "127.0.0.1:8080"
credentials-file: member-credentials.yaml
groups:
  members: {writes: members-rw.db.example, port: 3306, buckets: 0-4095, schemas: 16}

migration:
  url: "jdbc:sqlserver://legacy.db.example:1433;databaseName=crm;encrypt=true"
  driver: com.microsoft.sqlserver.jdbc.SQLServerDriver
  driver-file: /opt/jdbc/mssql-jdbc.jar
  credentials-file: legacy-credentials.yaml
  # Assumes NVARCHAR columns with a case-insensitive collation. SQL Server's '=' always ignores trailing blanks.
  statements:
    count-members: SELECT COUNT_BIG(*) FROM customer
    select-page: >-
      SELECT c.member_id, c.revision, l.provider, l.login_name
      FROM (SELECT TOP (:limit) member_id, customer_no, revision FROM customer WHERE member_id > :after ORDER BY member_id) c
      LEFT JOIN [login] l ON l.customer_no = c.customer_no
    select-member: >-
      SELECT c.member_id, c.revision, l.provider, l.login_name
      FROM customer c LEFT JOIN [login] l ON l.customer_no = c.customer_no WHERE c.member_id = :member
    find-account: >-
      SELECT c.member_id, l.provider, l.login_name FROM [login] l JOIN customer c ON c.customer_no = l.customer_no
      WHERE l.provider = :platform AND l.login_name = :account
    find-duplicates: >-
      SELECT c.member_id, l.provider, l.login_name
      FROM (SELECT *, COUNT(*) OVER (PARTITION BY provider, login_name) AS n FROM [login]) l
      JOIN customer c ON c.customer_no = l.customer_no WHERE l.n > 1
    insert-member: INSERT INTO customer (service_id, revision) VALUES (:member, :version)
    update-version: UPDATE customer SET revision = :version WHERE member_id = :member
    insert-account: >-
      INSERT INTO [login] (customer_no, provider, login_name)
      SELECT customer_no, :platform, :account FROM customer WHERE member_id = :member
    delete-account: >-
      DELETE FROM [login] WHERE customer_no = (SELECT customer_no FROM customer WHERE member_id = :member)
      AND CONCAT(provider, N'|') COLLATE Latin1_General_BIN2 = CONCAT(:platform, N'|')
      AND CONCAT(login_name, N'|') COLLATE Latin1_General_BIN2 = CONCAT(:account, N'|')
