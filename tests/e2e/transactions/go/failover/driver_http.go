//go:build !native

package main

import _ "github.com/tursodatabase/libsql-client-go/libsql"
