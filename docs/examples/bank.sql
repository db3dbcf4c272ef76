-- A workload for `lockstep-sim --workload`. docs/testing/workloads.md describes the format.

-- @setup
CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL CHECK (balance >= 0));
CREATE TABLE transfers (reference INTEGER NOT NULL, amount INTEGER NOT NULL);
INSERT INTO accounts VALUES (1, 250), (2, 250), (3, 250), (4, 250);

-- @transaction transfer weight=4 retry=with-key
-- @param source int 1..4
-- @param target int 1..4
-- @param amount int 1..100
-- @param reference unique
UPDATE accounts SET balance = balance - :amount WHERE id = :source;
UPDATE accounts SET balance = balance + :amount WHERE id = :target;
INSERT INTO transfers VALUES (:reference, :amount);

-- @transaction balance
-- @param account int 1..4
SELECT balance FROM accounts WHERE id = :account;

-- @invariant the total is constant
SELECT sum(balance) AS total FROM accounts HAVING total != 1000;

-- @invariant no transfer happens twice
SELECT reference, count(*) AS times FROM transfers GROUP BY reference HAVING times > 1;
