# The member service during a migration from PostgreSQL; see docs/member-service/migration.md.
# Add the section 'migration' to your own settings. member-migration.sql prepares the legacy database.
listen: "127.0.0.1:8080"
credentials-file: member-credentials.yaml
groups:
  members: {writes: members-rw.db.example, port: 3306, buckets: 0-4095, schemas: 16}

migration:
  url: "jdbc:postgresql://legacy.db.example:5432/crm"
  driver: org.postgresql.Driver
  # The PostgreSQL driver is bundled. For another, name its jar:
  # driver-file: /opt/jdbc/driver.jar
  credentials-file: legacy-credentials.yaml
  # Per process.
  connections: 16
  # The maximum number of members that the copy and the comparison read per second.
  copy-rate: 5000
  # For the tables customer (customer_no, service_id, revision) and login (customer_no, provider, login_name).
  statements:
    count-members: SELECT COUNT(*) FROM customer
    # The next :limit members by ID: ID, version, platform, account. One row per account, with nulls if there is none.
    select-page: >-
      SELECT c.id, c.revision, l.provider, l.login_name
      FROM (SELECT COALESCE(service_id, customer_no) AS id, customer_no, revision FROM customer
            WHERE COALESCE(service_id, customer_no) > :after ORDER BY 1 LIMIT :limit) c
      LEFT JOIN LATERAL (SELECT * FROM login WHERE customer_no = c.customer_no OFFSET 0) l ON TRUE
    # The same columns for one member.
    select-member: >-
      SELECT COALESCE(service_id, customer_no), revision, provider, login_name
      FROM customer LEFT JOIN login USING (customer_no) WHERE COALESCE(service_id, customer_no) = :member
    # ID, platform and account of the rows with this name, ignoring case and trailing blanks.
    find-account: >-
      SELECT COALESCE(service_id, customer_no), provider, login_name FROM login JOIN customer USING (customer_no)
      WHERE provider = :platform AND LOWER(RTRIM(login_name)) = LOWER(RTRIM(:account))
    # The same columns for every name that find-account returns more than once.
    find-duplicates: >-
      SELECT COALESCE(service_id, customer_no), provider, login_name
      FROM (SELECT *, COUNT(*) OVER (PARTITION BY provider, LOWER(RTRIM(login_name))) AS n FROM login) l
      JOIN customer USING (customer_no) WHERE n > 1
    # A new member has a 63-bit ID from the service. It also gets the next customer_no.
    insert-member: INSERT INTO customer (service_id, revision) VALUES (:member, :version)
    update-version: UPDATE customer SET revision = :version WHERE COALESCE(service_id, customer_no) = :member
    insert-account: >-
      INSERT INTO login (customer_no, provider, login_name)
      SELECT customer_no, :platform, :account FROM customer WHERE COALESCE(service_id, customer_no) = :member
    # Must match exactly, including case and trailing blanks. The service passes a null column as ''.
    delete-account: >-
      DELETE FROM login
      WHERE customer_no = (SELECT customer_no FROM customer WHERE COALESCE(service_id, customer_no) = :member)
      AND COALESCE(provider, '') = :platform AND COALESCE(login_name, '') = :account
