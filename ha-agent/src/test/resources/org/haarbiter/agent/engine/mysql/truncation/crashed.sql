-- crashed.binlog is the log of MySQL 9.7 after these statements and kill -9. Each line is one transaction, numbered from 1.
CREATE DATABASE a; USE a;
CREATE TABLE t (i INT PRIMARY KEY, s TEXT);
BEGIN; INSERT INTO t VALUES (1, ''); SAVEPOINT s; UPDATE t SET s = 'a'; DELETE FROM t; COMMIT;
ALTER TABLE t ADD COLUMN j INT;
XA START 'x'; INSERT INTO t (i) VALUES (2); XA END 'x'; XA PREPARE 'x';
XA COMMIT 'x';
XA START 'y'; INSERT INTO t (i) VALUES (3); XA END 'y'; XA COMMIT 'y' ONE PHASE;
INSERT INTO t (i) VALUES (4);
XA START 'x'; INSERT INTO t (i) VALUES (5); XA END 'x'; XA PREPARE 'x';
XA ROLLBACK 'x';
CREATE TABLE m (i INT) ENGINE=MyISAM;
INSERT INTO m VALUES (1);
ANALYZE TABLE t;
SET binlog_format = STATEMENT; INSERT INTO t (i) VALUES (6); SET binlog_format = ROW;
SET binlog_transaction_compression = ON; INSERT INTO t (i, s) VALUES (7, REPEAT('a', 1000)); SET binlog_transaction_compression = OFF;
XA START 'z'; INSERT INTO t (i) VALUES (8); XA END 'z'; XA PREPARE 'z';
INSERT INTO t (i) VALUES (9);
SET gtid_next = 'AUTOMATIC:tag'; INSERT INTO t (i) VALUES (10);
