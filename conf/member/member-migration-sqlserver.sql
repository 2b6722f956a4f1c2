-- UNTESTED: these statements have never been run on SQL Server. See member-migration.sql for their purpose.

-- One statement must read a member and its accounts from one snapshot. This waits for other connections to close.
ALTER DATABASE CURRENT SET READ_COMMITTED_SNAPSHOT ON;
ALTER TABLE customer ADD revision BIGINT NOT NULL DEFAULT 1, service_id BIGINT NULL;
GO
ALTER TABLE customer ADD member_id AS COALESCE(service_id, customer_no);
GO
CREATE UNIQUE INDEX customer_member_id ON customer (member_id);
CREATE INDEX login_by_name ON [login] (provider, login_name);
GRANT SELECT, INSERT, UPDATE ON customer TO member;
GRANT SELECT, INSERT, DELETE ON [login] TO member;

CREATE TABLE migration_lock (slot INT PRIMARY KEY, fence BIGINT NOT NULL);
WITH slots AS (SELECT 0 AS slot UNION ALL SELECT slot + 1 FROM slots WHERE slot < 511)
INSERT INTO migration_lock SELECT slot, 0 FROM slots OPTION (MAXRECURSION 512);
CREATE TABLE migration_request (
  member_id BIGINT NOT NULL,
  request_key NVARCHAR(110) COLLATE Latin1_General_BIN2 NOT NULL,
  request NVARCHAR(260) NOT NULL,
  outcome NVARCHAR(20) NOT NULL,
  member_version BIGINT NOT NULL,
  pending INT NOT NULL,
  created_millis BIGINT NOT NULL,
  PRIMARY KEY (member_id, request_key));
CREATE INDEX migration_request_pending ON migration_request (member_id, request_key) WHERE pending = 1;
CREATE INDEX migration_request_age ON migration_request (created_millis) WHERE pending = 0;
GRANT SELECT, UPDATE ON migration_lock TO member;
GRANT SELECT, INSERT, UPDATE, DELETE ON migration_request TO member;
