// The settings of a connector, and the data source name that spells them.

package lockstep

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Config describes a cluster and the connections to it. Only Addresses is required.
type Config struct {
	// Addresses lists the nodes as host:port. The driver contacts no other address.
	Addresses      []string
	User, Password string
	// TLS turns HTTPS on.
	TLS *tls.Config
	// Timeout limits how long a request is repeated after its first failure. It does not limit the
	// running time of a statement. The default is 30 seconds.
	Timeout time.Duration
	// NodeTimeout is how long a node may take to accept a connection or to respond to a health
	// check. The default is 3 seconds.
	NodeTimeout time.Duration
	// TxLock is "deferred" (the default), "immediate" or "exclusive", as in SQLite's BEGIN.
	TxLock string
	// ReadLevel is "linearizable" (the default) or "session". With "session" the pool uses the first
	// address that works, and reads see at least all that the pool has written or read.
	ReadLevel string
	// PreferFirst makes the pool use the first address that works instead of the leader, as session
	// reads do. It is for a program that runs beside that node, and makes no read weaker.
	PreferFirst bool
	// Pragmas are set on every connection, for example {"foreign_keys": "on"}.
	Pragmas map[string]string
	// Location is the time zone of scanned times. By default they keep their stored offset.
	Location *time.Location
}

// String leaves the password out.
func (c Config) String() string {
	return fmt.Sprintf("lockstep.Config{Addresses: %q, User: %q}", c.Addresses, c.User)
}

// GoString leaves the password out.
func (c Config) GoString() string { return c.String() }

const (
	readLinearizable = "linearizable"
	readSession      = "session"
)

var hostPattern = regexp.MustCompile(`^[\w.:%-]+$`)

func isAddress(address string) bool {
	host, port, err := net.SplitHostPort(address)
	number, portErr := strconv.ParseUint(port, 10, 16)
	return err == nil && portErr == nil && number > 0 && hostPattern.MatchString(host)
}

// complete checks the configuration and fills in the defaults.
func (c *Config) complete() error {
	c.Timeout = cmp.Or(c.Timeout, 30*time.Second)
	c.NodeTimeout = cmp.Or(c.NodeTimeout, 3*time.Second)
	c.TxLock = cmp.Or(strings.ToLower(c.TxLock), "deferred")
	c.ReadLevel = cmp.Or(c.ReadLevel, readLinearizable)
	bad := slices.IndexFunc(c.Addresses, func(address string) bool { return !isAddress(address) })
	switch {
	case len(c.Addresses) == 0:
		return errors.New("lockstep: no address was given; list the nodes as host:port")
	case bad >= 0:
		return fmt.Errorf("lockstep: address %d is not of the form host:port", bad+1)
	case c.Timeout < 0 || c.NodeTimeout < 0:
		return fmt.Errorf("lockstep: the timeouts are %s and %s, and must be positive", c.Timeout, c.NodeTimeout)
	case !slices.Contains([]string{"deferred", "immediate", "exclusive"}, c.TxLock):
		return fmt.Errorf("lockstep: txlock is %q, and must be deferred, immediate or exclusive", c.TxLock)
	case c.ReadLevel != readLinearizable && c.ReadLevel != readSession:
		return fmt.Errorf("lockstep: read_level is %q, and must be linearizable or session", c.ReadLevel)
	case strings.Contains(c.User, ":") || (c.User == "" && c.Password != ""):
		return errors.New("lockstep: a password needs a user name, which must not contain a colon")
	}
	return nil
}

func (c *Config) settings() (settings []setting, err error) {
	for _, name := range slices.Sorted(maps.Keys(c.Pragmas)) {
		value, lower := c.Pragmas[name], strings.ToLower(name)
		if !slices.Contains(connectionPragmas, lower) {
			return nil, fmt.Errorf("lockstep: PRAGMA %q is not a setting of a connection; use one of %s",
				name, strings.Join(connectionPragmas, ", "))
		}
		// SQLite would read a misspelt boolean as "off".
		_, isBool := parseBool(value)
		if _, err := strconv.Atoi(value); err != nil && !isBool {
			return nil, fmt.Errorf("lockstep: PRAGMA %s is %q, and must be on, off or a number", name, value)
		}
		settings = append(settings, setting{lower, "=" + value})
	}
	return settings, nil
}

func parseBool(text string) (value, ok bool) {
	found := slices.Index([]string{"0", "1", "off", "on", "false", "true", "no", "yes"}, strings.ToLower(text))
	return found%2 == 1, found >= 0
}

// ParseDSN reads a data source name: addresses or URLs, separated by commas, and then options.
//
//	db1:4001,db2:4001,db3:4001
//	https://app:secret@db1:4001,https://db2:4001?ca_file=ca.pem&foreign_keys=on
//
// docs/reference/go-client.md lists the options. An error never contains the password.
func ParseDSN(dsn string) (Config, error) {
	addresses, options, _ := strings.Cut(strings.TrimSpace(dsn), "?")
	parser := dsnParser{hasSecret: strings.Contains(dsn, "@") || strings.Contains(strings.ToLower(dsn), "pass")}
	for i, address := range strings.Split(addresses, ",") {
		if err := parser.addAddress(strings.TrimSpace(address)); err != nil {
			return Config{}, parser.failure("address", i, address, err)
		}
	}
	for i, option := range strings.FieldsFunc(options, func(r rune) bool { return r == '&' }) {
		if err := parser.addOption(option); err != nil {
			return Config{}, parser.failure("option", i, option, err)
		}
	}
	if err := parser.loadTLS(); err != nil {
		return Config{}, fmt.Errorf("lockstep: %w", err)
	}
	return parser.config, nil
}

type dsnParser struct {
	config                    Config
	hasSecret                 bool
	wantsTLS, wantsPlain      bool
	caFile, certFile, keyFile string
}

// failure quotes the part only if it cannot be a piece of a password with an unescaped separator.
func (p *dsnParser) failure(kind string, index int, part string, err error) error {
	if p.hasSecret {
		return fmt.Errorf("lockstep: %s %d of the DSN %w (special characters in a password must be percent-encoded)",
			kind, index+1, err)
	}
	return fmt.Errorf("lockstep: the %s %q of the DSN %w", kind, part, err)
}

func (p *dsnParser) addAddress(text string) error {
	if !strings.Contains(text, "://") {
		text = "lockstep://" + text
	}
	parsed, err := url.Parse(text)
	if err != nil || strings.Trim(parsed.Path, "/") != "" || parsed.Fragment != "" {
		return errors.New("must be host:port, or a URL without a path")
	}
	port := map[string]string{"lockstep": "4001", "http": "80", "https": "443"}[parsed.Scheme]
	if port == "" {
		return errors.New("must have the scheme http, https or lockstep, or none")
	}
	if _, err := strconv.ParseUint(parsed.Host, 10, 16); err == nil {
		return errors.New("is only a port; write each address as host:port")
	}
	address := net.JoinHostPort(parsed.Hostname(), cmp.Or(parsed.Port(), port))
	if !isAddress(address) {
		return errors.New("must have a host, and a port from 1 to 65535")
	}
	p.wantsTLS = p.wantsTLS || parsed.Scheme == "https"
	p.wantsPlain = p.wantsPlain || parsed.Scheme == "http"
	if parsed.User != nil {
		password, _ := parsed.User.Password()
		if len(p.config.Addresses) > 0 && (p.config.User != parsed.User.Username() || p.config.Password != password) {
			return errors.New("has other credentials than the first address")
		}
		p.config.User, p.config.Password = parsed.User.Username(), password
	}
	p.config.Addresses = append(p.config.Addresses, address)
	return nil
}

func (p *dsnParser) addOption(option string) error {
	name, escaped, _ := strings.Cut(option, "=")
	value, err := url.PathUnescape(escaped)
	if err != nil {
		return errors.New("has a % that two hexadecimal digits do not follow")
	}
	// SQLite's drivers spell their options with a leading underscore.
	switch name = strings.TrimPrefix(name, "_"); name {
	case "user":
		p.config.User = value
	case "password":
		p.config.Password = value
	case "ca_file":
		p.caFile = value
	case "cert_file":
		p.certFile = value
	case "key_file":
		p.keyFile = value
	case "txlock":
		p.config.TxLock = value
	case "read_level":
		p.config.ReadLevel = value
	case "prefer_first":
		var ok bool
		if p.config.PreferFirst, ok = parseBool(value); !ok {
			return errors.New("must be true or false")
		}
	case "tls":
		isOn, ok := parseBool(value)
		if !ok {
			return errors.New("must be on or off")
		}
		p.wantsTLS, p.wantsPlain = p.wantsTLS || isOn, p.wantsPlain || !isOn
	case "timeout":
		return parseTimeout(value, &p.config.Timeout)
	case "node_timeout":
		return parseTimeout(value, &p.config.NodeTimeout)
	case "loc":
		if strings.EqualFold(value, "auto") {
			value = "Local"
		}
		if p.config.Location, err = time.LoadLocation(value); err != nil {
			return errors.New("must be auto or the name of a time zone, such as UTC")
		}
	default:
		if name == "fk" {
			name = "foreign_keys"
		}
		if !slices.Contains(connectionPragmas, name) {
			return errors.New("is unknown; the options are user, password, tls, ca_file, cert_file, key_file, " +
				"timeout, node_timeout, txlock, read_level, prefer_first, loc, and the PRAGMAs " + strings.Join(connectionPragmas, ", "))
		}
		if p.config.Pragmas == nil {
			p.config.Pragmas = map[string]string{}
		}
		p.config.Pragmas[name] = value
	}
	return nil
}

func parseTimeout(text string, timeout *time.Duration) (err error) {
	if *timeout, err = time.ParseDuration(text); err != nil || *timeout <= 0 {
		return errors.New("must be a positive duration, such as 10s")
	}
	return nil
}

func (p *dsnParser) loadTLS() error {
	if !p.wantsTLS && p.caFile+p.certFile+p.keyFile == "" {
		return nil
	}
	if p.wantsPlain {
		return errors.New("the DSN asks for TLS, but also has an http:// address or tls=off")
	}
	p.config.TLS = &tls.Config{}
	if p.caFile != "" {
		text, err := readPEM(p.caFile)
		if err != nil {
			return fmt.Errorf("cannot read ca_file: %w", err)
		}
		p.config.TLS.RootCAs = x509.NewCertPool()
		if !p.config.TLS.RootCAs.AppendCertsFromPEM(text) {
			return fmt.Errorf("ca_file %q has no certificate; it must be PEM text in ASCII or UTF-8", p.caFile)
		}
	}
	if p.certFile+p.keyFile == "" {
		return nil
	}
	if p.certFile == "" {
		return errors.New("key_file needs cert_file")
	}
	certificate, certErr := readPEM(p.certFile)
	key, keyErr := readPEM(cmp.Or(p.keyFile, p.certFile))
	pair, err := tls.X509KeyPair(certificate, key)
	if err = cmp.Or(certErr, keyErr, err); err != nil {
		return fmt.Errorf("cannot load cert_file and key_file, which must be PEM text in ASCII or UTF-8: %w", err)
	}
	p.config.TLS.Certificates = []tls.Certificate{pair}
	return nil
}

func readPEM(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	return []byte(strings.TrimPrefix(string(text), "\ufeff")), err
}
