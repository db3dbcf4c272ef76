// Package lockstep is a database/sql driver for Lockstep. It registers the name "lockstep".
//
//	db, err := sql.Open("lockstep", "app:secret@db1:4001,db2:4001,db3:4001?foreign_keys=on")
//
// The driver prefers the leader, and moves to another node when its node fails. Every commit has an
// idempotency key and is repeated until its outcome is known, so it takes effect at most once. An
// open transaction continues on the new node if its statements give the same results there. If they
// do not, or after a conflict, its error matches [ErrRetryable], and [RunTransaction] runs it again.
// The package lockstep/lockstepgorm has the dialector for GORM.
package lockstep

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"slices"

	"lockstep/internal/session"
)

func init() { sql.Register("lockstep", Driver{}) }

// Driver opens connections from a data source name. See [ParseDSN].
type Driver struct {
	cluster *cluster // Set in the driver of a connector, so that FollowChanges can take a *sql.DB.
}

// Open returns a single connection. database/sql uses OpenConnector instead.
func (d Driver) Open(dsn string) (driver.Conn, error) {
	connector, err := d.OpenConnector(dsn)
	if err != nil {
		return nil, err
	}
	return connector.Connect(context.Background())
}

// OpenConnector checks the data source name and reads its TLS files. It contacts no node.
func (Driver) OpenConnector(dsn string) (driver.Connector, error) {
	config, err := ParseDSN(dsn)
	if err != nil {
		return nil, err
	}
	return NewConnector(config)
}

// NewConnector returns a connector for sql.OpenDB. Its connections share what they know about the
// leader, and the position of session reads.
func NewConnector(config Config) (driver.Connector, error) {
	if err := config.complete(); err != nil {
		return nil, err
	}
	settings, err := config.settings()
	if err != nil {
		return nil, err
	}
	return &connector{newCluster(config), settings}, nil
}

// ReadPosition returns a text for [ReadAfter] that covers all that the pool has written or read, and
// the positions of the context. It sends no request. For a pool without session reads, the text makes
// the next read linearizable.
func ReadPosition(ctx context.Context, db *sql.DB) string {
	opened, _ := db.Driver().(Driver)
	if opened.cluster == nil || opened.cluster.session == nil {
		return session.Unknown
	}
	return cmp.Or(opened.cluster.session.Begin(opened.cluster.clusterID(), session.Floors(ctx)).Position, session.Unknown)
}

// ReadAfter returns a context whose session reads also see all that a [ReadPosition] of another pool
// or process covers. The text need not be trusted: an invalid one makes a read linearizable. An empty
// one has no effect.
func ReadAfter(ctx context.Context, position string) context.Context {
	if position == "" {
		return ctx
	}
	return session.WithFloor(ctx, position)
}

type connector struct {
	cluster  *cluster
	settings []setting
}

func (c *connector) Driver() driver.Driver { return Driver{c.cluster} }

func (c *connector) Connect(ctx context.Context) (driver.Conn, error) {
	opened := &conn{stream: stream{cluster: c.cluster, settings: slices.Clone(c.settings)}}
	if _, err := opened.stream.send(ctx, request{}); err != nil {
		opened.stream.close()
		return nil, err
	}
	return opened, nil
}

// Close waits for the rollbacks that run in the background, but only for one attempt at a silent
// node. sql.DB.Close calls it.
func (c *connector) Close() error {
	c.cluster.isClosed.Store(true)
	c.cluster.background.Lock()
	defer c.cluster.background.Unlock()
	return nil
}
