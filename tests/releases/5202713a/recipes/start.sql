CREATE TABLE accounts(id INTEGER PRIMARY KEY, name TEXT, balance INTEGER CHECK (balance >= 0));
CREATE TABLE entries(id INTEGER PRIMARY KEY, token TEXT, account INTEGER REFERENCES accounts);
INSERT INTO accounts VALUES (1, 'checking', 100), (2, 'savings', 0);
