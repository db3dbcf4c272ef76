// A program for release 0.4.0 that migrates at its start, and relies on foreign keys being off.
import { Cluster } from "lockstep-db";
import { Client, address } from "../../clients/libsql.js";

async function main(): Promise<void> {
  const db = new Client(new Cluster(address));
  console.log("migration:", await db.migrate(["CREATE TABLE users(id INTEGER PRIMARY KEY, name)",
    "CREATE TABLE notes(user REFERENCES users ON DELETE CASCADE)"]));
  await db.execute("INSERT INTO users VALUES (1, 'ada')");
  await db.execute("INSERT INTO notes VALUES (1), (1)");
  await db.execute("INSERT OR REPLACE INTO users VALUES (1, 'grace')");
  console.log("notes after a REPLACE:", await db.execute("SELECT name, count(*) FROM users, notes"));
  console.log("failed migration:", await db.migrate(["DROP TABLE notes", "DROP TABLE missing"]));
  await db.execute("DELETE FROM users");
  console.log("notes after a DELETE:", await db.execute("SELECT count(*) FROM notes"));
}

void main();
