// A program for release 0.5.0 that migrates, with each way of choosing foreign keys.
import { Cluster } from "lockstep-db";
import { Client, address } from "../../clients/libsql.js";

const SCHEMA = ["DROP TABLE IF EXISTS notes", "DROP TABLE IF EXISTS users",
  "CREATE TABLE users(id INTEGER PRIMARY KEY)", "CREATE TABLE notes(user REFERENCES users ON DELETE CASCADE)",
  "INSERT INTO users VALUES (1)", "INSERT INTO notes VALUES (1), (1)"];
// Drizzle generates these statements to change a column.
const REBUILD = ["PRAGMA foreign_keys=OFF", "CREATE TABLE __new_users(id INTEGER PRIMARY KEY, name)",
  "INSERT INTO __new_users(id) SELECT id FROM users", "DROP TABLE users", "ALTER TABLE __new_users RENAME TO users",
  "PRAGMA foreign_keys=ON"];
const NOTES = "SELECT count(*) FROM notes";

async function migrateAndDelete(choice: string, db: Client): Promise<void> {
  console.log(`${choice}, migrations:`, await db.migrate(SCHEMA), await db.migrate(REBUILD),
    await db.migrate(["DROP TABLE notes", "DROP TABLE missing"]));
  console.log(`${choice}, notes after the migrations:`, await db.execute(NOTES));
  await db.execute("DELETE FROM users");
  console.log(`${choice}, notes after a DELETE:`, await db.execute(NOTES));
}

async function main(): Promise<void> {
  await migrateAndDelete("option on", new Client(new Cluster(address, { foreignKeys: true })));
  const db = new Client(new Cluster(address));
  await db.execute("PRAGMA foreign_keys = ON");
  await migrateAndDelete("PRAGMA on", db);
  await migrateAndDelete("option off", new Client(new Cluster(address, { foreignKeys: false })));
  await migrateAndDelete("no choice", new Client(new Cluster(address)));
}

void main();
