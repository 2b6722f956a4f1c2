-- Prepares a legacy PostgreSQL database for member-migration.yaml. Run it once, after creating the role 'member'.

-- Adapt these statements to your schema. Each member needs a version, and room for an ID that the service assigns.
ALTER TABLE customer ADD revision BIGINT NOT NULL DEFAULT 1, ADD service_id BIGINT;
CREATE UNIQUE INDEX CONCURRENTLY ON customer (COALESCE(service_id, customer_no));
CREATE INDEX CONCURRENTLY ON login (provider, LOWER(RTRIM(login_name)));
ANALYZE customer, login;
GRANT SELECT, INSERT, UPDATE ON customer TO member;
GRANT SELECT, INSERT, DELETE ON login TO member;
-- Each SERIAL column of these tables also needs: GRANT USAGE ON SEQUENCE customer_customer_no_seq TO member

-- The service's own tables. Do not change their names or columns.
CREATE TABLE migration_lock (slot INT PRIMARY KEY, fence BIGINT NOT NULL);
INSERT INTO migration_lock SELECT generate_series(0, 511), 0;
CREATE TABLE migration_request (
  member_id BIGINT NOT NULL,
  request_key VARCHAR(110) COLLATE "C" NOT NULL,
  request VARCHAR(130) NOT NULL,
  outcome VARCHAR(20) NOT NULL,
  member_version BIGINT NOT NULL,
  pending INT NOT NULL,
  created_millis BIGINT NOT NULL,
  PRIMARY KEY (member_id, request_key));
CREATE INDEX ON migration_request (member_id, request_key) WHERE pending = 1;
CREATE INDEX ON migration_request (created_millis) WHERE pending = 0;
GRANT SELECT, INSERT, UPDATE, DELETE ON migration_lock, migration_request TO member;

-- Releases the locks of a frozen service instance.
ALTER ROLE member SET idle_in_transaction_session_timeout = '5s';
