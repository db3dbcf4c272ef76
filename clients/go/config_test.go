package lockstep

import (
	"fmt"
	"strings"
	"testing"
)

func TestDSNForms(t *testing.T) {
	for dsn, wanted := range map[string]string{
		"db1, db2:5,[::1]:6":                       `[db1:4001 db2:5 [::1]:6] "" "" false map[]`,
		"http://a:1/,http://b?_fk=1":               `[a:1 b:80] "" "" false map[foreign_keys:1]`,
		"lockstep://u:p%2C%40+@a:1,b:2/?tls=on":    `[a:1 b:2] "u" "p,@+" true map[]`,
		"https://u:p@a,https://u:p@b:2":            `[a:443 b:2] "u" "p" true map[]`,
		"a?user=u&password=p+%26@&query_only=true": `[a:4001] "u" "p+&@" false map[query_only:true]`,
	} {
		c, err := ParseDSN(dsn)
		if got := fmt.Sprintf("%v %q %q %v %v", c.Addresses, c.User, c.Password, c.TLS != nil, c.Pragmas); err != nil || got != wanted {
			t.Errorf("%s: got %s and the error %v", dsn, got, err)
		}
	}
}

func TestBadDSNIsExplainedWithoutThePassword(t *testing.T) {
	for dsn, wanted := range map[string]string{
		"": "must have a host", "a,,b": "must have a host", "a:4001,4003": "only a port", "a:99999": "port from 1", "ws://a": "scheme", "a/app.db": "without a path",
		"a?colour=red": `"colour=red"`, "a?timeout=5": "duration", "a?tls=maybe": "on or off", "a?txlock=now": "deferred",
		"a?foreign_keys=onn": "on, off", "http://a?tls=on": "asks for TLS", "a?ca_file=missing.pem": "missing.pem",
		"a?ca_file=go.mod": "no certificate", "a?key_file=k": "needs cert_file", "a?loc=Nowhere": "time zone",
		"u:hush/hush@a": "address 1", "u:1?hush@a": "option 1", "u:1,hush@a": "address 2", "u:hush%zz@a": "address 1",
		"a?user=u&password=x&hush": "option 3", "a?password=hush": "user name", "a?read_level=weak": "linearizable or session",
		"a?prefer_first=near": "true or false",
	} {
		_, err := Driver{}.OpenConnector(dsn)
		if err == nil || !strings.Contains(err.Error(), wanted) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%q: got the error %v, want one with %q", dsn, err, wanted)
		}
	}
	config := Config{User: "u", Password: "hush"}
	if text := fmt.Sprintf("%v %+v %#v", config, &config, config); strings.Contains(text, "hush") {
		t.Errorf("a printed Config has the password: %s", text)
	}
}
