// Generates the programs. Only one client holds the writer at a time, so that no call waits.

package differential

import (
	"database/sql"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"time"
)

const schema = `PRAGMA foreign_keys=OFF; BEGIN;
	DROP TABLE IF EXISTS child; DROP TABLE IF EXISTS parent; DROP TABLE IF EXISTS typed;
	CREATE TABLE parent(id INTEGER PRIMARY KEY, v, n INTEGER NOT NULL DEFAULT 0 CHECK (n < 9));
	CREATE TABLE child(id INTEGER PRIMARY KEY, parent REFERENCES parent ON DELETE CASCADE, u UNIQUE,
		late REFERENCES parent DEFERRABLE INITIALLY DEFERRED);
	CREATE TABLE typed(t TEXT, i INTEGER, r REAL, b BLOB, d DECIMAL(5,2), flag BOOLEAN, at DATETIME);
	PRAGMA user_version=0; COMMIT`

// rebuild is the procedure of SQLite's manual, which goose sends through the pool one call at a time.
var rebuild = []string{
	"PRAGMA foreign_keys=OFF", "BEGIN",
	"CREATE TABLE fresh(id INTEGER PRIMARY KEY, v, n INTEGER NOT NULL DEFAULT 0)", "INSERT INTO fresh SELECT * FROM parent",
	"DROP TABLE parent", "ALTER TABLE fresh RENAME TO parent", "COMMIT", "PRAGMA foreign_keys=ON",
}

var tables = []string{"SELECT * FROM parent ORDER BY id", "SELECT * FROM child ORDER BY id", "SELECT * FROM typed ORDER BY rowid"}

type celsius float32

var (
	times = []any{
		time.Date(2024, 2, 29, 12, 30, 1, 500, time.FixedZone("", -3*3600)), time.Time{}, time.Unix(0, 0).UTC(), nil,
		"2024-02-29", "2024-02-29T12:30", "2024-02-29T12:30:01.25Z", "2024-02-29 12:30:01+05:30", "", 1700000000, 1700000000500, 2460000.5,
	}
	values = append([]any{
		0, -1, int8(-128), uint32(math.MaxUint32), int64(math.MinInt64), uint64(math.MaxInt64), uint64(math.MaxUint64), true, false,
		0.5, 3.0, math.Inf(1), math.Inf(-1), math.NaN(), celsius(2.25), "a", "A", "007", "1e3", " 1", "it's; -- ?", "a\x00b",
		"\"\\\n\u2028é😀\ufeff", strings.Repeat("long", 3000), []byte(nil), []byte{}, []byte{0, 255}, []byte("1"), (*int)(nil), new(string),
		sql.NullString{}, sql.NullInt64{Int64: 4, Valid: true}, time.Second, struct{}{}, []int{1},
		"M\xfcller", "\xff\x00\xfe", "\xed\xa0\x80", "é\xf0\x9f", "\ufffd",
	}, times...)
	// These are only selected, because SQLite's versions differ in how they turn them into text.
	floats = []any{0.1, 5e-324, math.MaxFloat64, math.Copysign(0, -1), 1e15 + 0.5, float32(0.1)}
)

type generator struct {
	*rand.Rand
	client int
	steps  []step
}

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func generate(seed uint64) (options string, steps []step) {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	options = pick(g, "_fk=1", "_foreign_keys=on", "_fk=0") + pick(g, "", "&_txlock=immediate", "&_loc=UTC", "&_recursive_triggers=1")
	g.exec("INSERT INTO parent(id) VALUES (1), (2), (3); INSERT INTO child(parent) VALUES (1), (2), (2)")
	for range 14 {
		g.client = g.IntN(2)
		pick(g, g.statements, g.statements, g.inSQL, g.inSQL, g.inTx, g.inTx, g.onConn, g.rebuild, g.snapshot, g.misuse)()
	}
	for g.client = range 2 {
		for _, text := range append(tables, "PRAGMA foreign_keys", "PRAGMA user_version") {
			g.query(text)
		}
	}
	return options, g.steps
}

func (g *generator) add(name string, run func(*client) string) {
	g.steps = append(g.steps, step{g.client, name, run})
}

func (g *generator) exec(text string, args ...any) {
	// A prepared statement of mattn's driver is only the first of its text.
	if strings.Contains(text, ";") || g.IntN(4) > 0 {
		g.add(fmt.Sprintf("Exec %s %#v", text, args), func(c *client) string {
			result, err := c.session().ExecContext(ctx, text, args...)
			return c.describeResult(text, result, err)
		})
		return
	}
	g.prepared("Exec", text, args, func(c *client, statement *sql.Stmt) string {
		result, err := statement.Exec(args...)
		return c.describeResult(text, result, err)
	})
}

func (g *generator) query(text string, args ...any) {
	if g.IntN(4) > 0 {
		g.add(fmt.Sprintf("Query %s %#v", text, args), func(c *client) string {
			return c.describeRows(c.session().QueryContext(ctx, text, args...))
		})
		return
	}
	g.prepared("Query", text, args, func(c *client, statement *sql.Stmt) string { return c.describeRows(statement.Query(args...)) })
}

// prepared does not tell an error of Prepare from one of the call, because Lockstep prepares late.
func (g *generator) prepared(method, text string, args []any, call func(*client, *sql.Stmt) string) {
	g.add(fmt.Sprintf("Prepare and %s %s %#v", method, text, args), func(c *client) string {
		statement, err := c.session().PrepareContext(ctx, text)
		if err != nil {
			return c.describeResult(text, nil, err)
		}
		defer statement.Close()
		return call(c, statement)
	})
}

// withParameters puts two parameters of one style in the places of %s.
func (g *generator) withParameters(format string, a, b any) (string, []any) {
	style := pick(g, []struct {
		first, second string
		args          []any
	}{
		{"?", "?", []any{a, b}}, {"?1", "?2", []any{a, b}}, {"?2", "?1", []any{b, a}}, {"?1", "?3", []any{a, nil, b}},
		{"$1", "$2", []any{a, b}}, {"$1", "$1", []any{a}}, {":a", "@b", []any{a, b}}, {"?", "$b", []any{a, sql.Named("b", b)}},
		{":a", ":b", []any{sql.Named("b", b), sql.Named("a", a)}}, {"@a", "$b", []any{sql.Named("a", a), sql.Named("b", b)}},
		{":a", ":a", []any{sql.Named("a", a)}},
	}...)
	return fmt.Sprintf(format, style.first, style.second), style.args
}

func (g *generator) key() int   { return 1 + g.IntN(6) }
func (g *generator) value() any { return pick(g, values...) }

func (g *generator) write() {
	exec := func(format string, a, b any) {
		text, args := g.withParameters(format, a, b)
		g.exec(text, args...)
	}
	switch g.IntN(12) {
	case 0:
		exec("INSERT INTO parent(n, v) VALUES (%s, %s)", pick[any](g, 1, 2, 3, 9, nil), g.value())
	case 1:
		exec(pick(g, "INSERT", "INSERT OR IGNORE", "REPLACE")+" INTO child(parent, u) VALUES (%s, %s)", g.key(), g.key())
	case 2:
		exec("UPDATE parent SET n = n + %s WHERE id <= %s", g.key(), g.key())
	case 3:
		exec("DELETE FROM parent WHERE id IN (%s, %s + 3)", g.key(), g.key())
	case 4:
		exec("WITH k(id) AS (VALUES (%s)) UPDATE parent SET v = %s WHERE id IN k", g.key(), g.value())
	case 5:
		exec("/* ; */ insert into parent(id, v) values (%s, %s) on conflict do update set v = excluded.v -- ?", g.key(), g.value())
	case 6:
		g.exec("INSERT INTO typed VALUES (?1, ?1, ?1, ?1, ?1, ?1, ?2)", g.value(), pick(g, times...))
	case 7:
		g.query("INSERT INTO parent(v) VALUES (?) RETURNING id + 0, +v", g.value())
	case 8:
		g.exec("UPDATE parent SET v = ? WHERE id = ?; INSERT INTO typed(i) VALUES (?); SELECT 1;", g.key(), g.key(), g.key())
	case 9:
		g.exec("INSERT INTO child(late) VALUES (?)", g.key())
	case 10:
		g.exec(fmt.Sprint("PRAGMA user_version = ", g.key()))
	case 11:
		g.query("UPDATE parent SET v = CAST(x'4dfc' AS TEXT) || ? WHERE id = ? RETURNING +v, hex(v)", pick(g, "", "\xc3", "é"), g.key())
	}
}

func (g *generator) read() {
	switch g.IntN(6) {
	case 0:
		text, args := g.withParameters("SELECT %s AS a, %s AS b, '?' AS \":c\"", g.value(), pick(g, floats...))
		g.query(text, args...)
	case 1:
		g.query("SELECT last_insert_rowid() > -1, 'a' LIKE 'A', count(*) FROM parent WHERE v = ?", g.value())
	case 2:
		g.query(pick(g, "PRAGMA foreign_keys", "PRAGMA recursive_triggers", "PRAGMA user_version", "PRAGMA table_info(child)"))
	case 3:
		key := g.key()
		g.add(fmt.Sprint("QueryRow ", key), func(c *client) string {
			var n int
			var v sql.NullString
			err := c.session().QueryRowContext(ctx, "SELECT n, v FROM parent WHERE id = ?", key).Scan(&n, &v)
			return fmt.Sprint(n, v, describeError(err))
		})
	default:
		g.query(pick(g, tables...))
	}
}

func (g *generator) pragma() {
	name := pick(g, "foreign_keys", "main.foreign_keys", "FOREIGN_KEYS", "case_sensitive_like", "recursive_triggers", "ignore_check_constraints")
	g.exec(fmt.Sprintf(pick(g, "PRAGMA %s=%s", "pragma %s (%s);"), name, pick(g, "ON", "off", "1", "0", "'yes'")))
}

// otherReads shows what the other client sees meanwhile.
func (g *generator) otherReads() {
	g.client = 1 - g.client
	g.read()
	g.client = 1 - g.client
}

func (g *generator) statements() {
	for range 1 + g.IntN(5) {
		pick(g, g.write, g.write, g.write, g.read, g.read, g.pragma, g.otherReads)()
	}
}

func (g *generator) body() {
	g.statements()
	if g.IntN(3) == 0 {
		g.exec("SAVEPOINT inner_work")
		g.statements()
		g.exec(pick(g, "RELEASE inner_work", "ROLLBACK TO inner_work", "ROLLBACK TRANSACTION TO SAVEPOINT inner_work; RELEASE inner_work"))
		g.statements()
	}
}

func (g *generator) inSQL() {
	begin := pick(g, "BEGIN", "begin immediate", "BEGIN EXCLUSIVE TRANSACTION", "SAVEPOINT whole", "BEGIN; INSERT INTO typed(i) VALUES (1)")
	g.exec(begin)
	g.body()
	switch end := pick(g, "COMMIT", "END", "ROLLBACK", "INSERT OR ROLLBACK INTO parent(n) VALUES (NULL)"); {
	case end == "END" && begin == "SAVEPOINT whole":
		g.exec("RELEASE whole")
	default:
		g.exec(end)
	}
	g.exec("ROLLBACK") // A deferred foreign key may have failed the commit. Otherwise this is an error.
}

func (g *generator) inTx() {
	options := pick(g, nil, &sql.TxOptions{Isolation: sql.LevelSerializable}, &sql.TxOptions{Isolation: sql.LevelReadCommitted})
	g.add("BeginTx", func(c *client) string {
		var err error
		if c.conn != nil {
			c.tx, err = c.conn.BeginTx(ctx, options)
		} else {
			c.tx, err = c.db.BeginTx(ctx, options)
		}
		return describeError(err)
	})
	g.body()
	if g.IntN(8) == 0 {
		g.exec("ROLLBACK")
	}
	commits := g.IntN(3) > 0
	if commits { // Only mattn's driver leaves the transaction open when Commit fails.
		g.exec("UPDATE child SET late = NULL WHERE late NOT IN (SELECT id FROM parent)")
		g.exec("PRAGMA defer_foreign_keys = OFF")
	}
	g.add(fmt.Sprint("Commit: ", commits), func(c *client) string {
		tx := c.tx
		if c.tx = nil; commits {
			return describeError(tx.Commit())
		}
		return describeError(tx.Rollback())
	})
}

func (g *generator) onConn() {
	g.add("Conn", func(c *client) string {
		var err error
		if c.conn, err = c.db.Conn(ctx); err == nil {
			err = c.conn.PingContext(ctx)
		}
		return describeError(err)
	})
	pick(g, g.statements, g.inSQL, g.inTx)()
	g.add("Close", func(c *client) string {
		conn := c.conn
		c.conn = nil
		return describeError(conn.Close())
	})
}

func (g *generator) rebuild() {
	for _, text := range rebuild {
		g.exec(text)
	}
}

// snapshot lets the other client change what a transaction has read.
func (g *generator) snapshot() {
	g.exec("BEGIN")
	g.query("SELECT count(*) FROM typed")
	g.client = 1 - g.client
	g.exec("INSERT INTO typed(i) VALUES (2)")
	g.write()
	g.client = 1 - g.client
	g.read()
	if g.IntN(2) == 0 {
		g.exec("COMMIT")
		return
	}
	g.add("a write after a stale read", func(c *client) string {
		_, err := c.db.Exec("DELETE FROM typed")
		_, rollbackErr := c.db.Exec("ROLLBACK")
		return describeError(err) + describeError(rollbackErr)
	})
	g.exec("INSERT INTO typed(i) VALUES (3)")
}

func (g *generator) misuse() {
	switch g.IntN(5) {
	case 0:
		g.exec(pick(g, "COMMIT", "RELEASE none", "SELEC 1", "DELETE FROM missing", "SELECT 'open", " -- nothing;", ";"))
	case 1:
		g.exec("BEGIN")
		g.exec("BEGIN")
		g.add("Begin", func(c *client) string {
			_, err := c.db.Begin()
			return describeError(err)
		})
		g.exec("COMMIT")
	case 2:
		g.exec("INSERT INTO typed(i) VALUES (4); BEGIN; DELETE FROM child; INSERT INTO parent(n) VALUES (NULL); COMMIT")
		g.exec("ROLLBACK")
	case 3:
		g.add("too few arguments", func(c *client) string {
			_, err := c.db.Exec("UPDATE parent SET v = ?, n = ?", 1)
			return fmt.Sprint(err != nil, describeError(c.db.Ping()))
		})
	case 4:
		g.query(pick(g, "PRAGMA journal_mode = WAL", "PRAGMA main.locking_mode(NORMAL)"))
	}
}
