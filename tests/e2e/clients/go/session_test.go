// Session reads: the level and the position that each request carries, as a proxy sees them.

package drivertests

import (
	"context"
	"database/sql"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"lockstep"
	"lockstep/lockstepgorm"
)

// openSession returns a pool that knows its position, and has a table with one row.
func openSession(t *testing.T, table string) (*sql.DB, *proxy) {
	db, p := openProxied(t, "read_level=session")
	run(t, db, "CREATE TABLE "+table+"(n); INSERT INTO "+table+" VALUES(0)")
	waitUntil(t, "a position", func() bool { return db.Ping() == nil && lockstep.ReadPosition(ctx, db) != "unknown" })
	return db, p
}

// sent returns the levels and the positions of the requests with this text.
func (p *proxy) sent(part string) (levels, positions []string) {
	for _, request := range p.seen(part) {
		level, position, _ := strings.Cut(request[strings.LastIndex(request, " ")+1:], "@")
		levels, positions = append(levels, level), append(positions, position)
	}
	return levels, positions
}

func indexOf(position string) int {
	_, digits, _ := strings.Cut(position, ".")
	return must(strconv.Atoi(digits))
}

func same(t *testing.T, got []string, wanted ...string) {
	t.Helper()
	if !slices.Equal(got, wanted) {
		t.Fatalf("got %q, want %q", got, wanted)
	}
}

func TestSessionPoolReadsItsWritesAtTheFirstAddress(t *testing.T) {
	db, p := openSession(t, "own_writes")
	db.SetMaxOpenConns(2)
	writer, reader := must(db.Conn(ctx)), must(db.Conn(ctx))
	defer writer.Close()
	defer reader.Close()
	first := must(lockstep.ParseDSN(dsn())).Addresses[0]
	if control(t, "find/leader") == first {
		control(t, "transfer")
	}
	for n := range 10 {
		before := lockstep.ReadPosition(ctx, db)
		run(t, writer, "UPDATE own_writes SET n = ?", n+1)
		p.arm(none, "", 0)
		expect(t, reader, "SELECT n FROM own_writes", strconv.Itoa(n+1))
		if levels, positions := p.sent("own_writes"); n > 0 && (levels[0] != "session" || indexOf(positions[0]) <= indexOf(before)) {
			t.Fatalf("after a write at %s, the read has %q and %q", before, levels, positions)
		}
	}
	waitUntil(t, "a read at the first address", func() bool {
		p.arm(none, "", 0)
		read(t, reader, "SELECT n FROM own_writes")
		return strings.HasPrefix(p.seen("own_writes")[0], first)
	})

	p.arm(loseResponse, "UPDATE", 1)
	run(t, writer, "UPDATE own_writes SET n = n + 1")
	levels, positions := p.sent("UPDATE")
	same(t, []string{levels[0], levels[1], positions[1]}, "session", "linearizable", "")
	expect(t, reader, "SELECT n FROM own_writes", "11")
}

func TestSessionPositionFromOutsideAppliesToItsContext(t *testing.T) {
	db, p := openSession(t, "outside")
	other := open(t, "read_level=session")
	run(t, other, "UPDATE outside SET n = 1")
	ok(t, other.Ping())
	given := lockstep.ReadPosition(ctx, other)
	positionsOf := func(ctx context.Context, reads int) []string {
		p.arm(none, "", 0)
		for range reads {
			tx := must(db.BeginTx(ctx, nil))
			expect(t, tx, "SELECT n FROM outside", "1")
			ok(t, tx.Commit())
		}
		_, positions := p.sent("outside")
		return positions
	}
	same(t, positionsOf(lockstep.ReadAfter(ctx, given), 1), given)
	forged := given + "00000000"
	got := positionsOf(lockstep.ReadAfter(ctx, forged), 3)
	same(t, got[:2], forged, "")
	if indexOf(got[2]) >= indexOf(forged) || indexOf(lockstep.ReadPosition(ctx, db)) >= indexOf(forged) {
		t.Fatalf("the forged position has stayed: %q", got)
	}
	for _, text := range []string{lockstep.ReadPosition(ctx, open(t)), "ab.5", given + "\r\nX: y", forged + "0000000000000"} {
		if got := positionsOf(lockstep.ReadAfter(ctx, text), 2); got[0] != "" || got[1] == "" {
			t.Fatalf("after %q, the reads have the positions %q", text, got)
		}
	}
}

func TestSessionRetriesAndRepeatsAreLinearizable(t *testing.T) {
	db, p := openSession(t, "retried")
	const work = "SELECT n FROM retried; UPDATE retried SET n = n + 1"
	orm := must(gorm.Open(lockstepgorm.New(db), &gorm.Config{Logger: logger.Discard}))
	once := func() error {
		tx := must(db.Begin())
		run(t, tx, work)
		return tx.Commit()
	}
	for _, each := range []struct {
		fault fault
		call  func() error
	}{
		{refuse, func() error {
			return lockstep.RunTransaction(ctx, db, nil, func(tx *sql.Tx) error { return errorOf(tx.Exec(work)) })
		}},
		{refuse, func() error {
			return lockstepgorm.RunTransaction(orm, func(tx *gorm.DB) error { return tx.Exec(work).Error })
		}},
		{timeOut, func() error { return lockstep.Retry(ctx, once) }},
	} {
		p.arm(each.fault, "COMMIT", 1)
		ok(t, each.call())
		read(t, db, "SELECT n FROM retried")
		levels, positions := p.sent("SELECT n FROM retried")
		if each.fault == timeOut { // Retry can only withhold the position.
			same(t, positions[1:2], "")
		} else {
			same(t, levels, "session", "linearizable", "session")
		}
	}

	tx := must(db.Begin())
	p.arm(loseResponse, "doomed", 1)
	run(t, tx, work)
	run(t, tx, "UPDATE retried SET n = n + 1 WHERE 'doomed' NOT NULL")
	ok(t, tx.Commit())
	levels, _ := p.sent("SELECT n FROM retried")
	// The repeat begins with the stream's old baton, and again without one if that has expired.
	same(t, append(levels[:1:1], slices.Compact(levels[1:])...), "session", "linearizable")
	expect(t, db, "SELECT n FROM retried", "5")
}
