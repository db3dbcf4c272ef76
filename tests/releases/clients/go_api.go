// Prints the public interface of the Go module, one fact on a line, for observe_clients.py.
//
// The arguments are the module's folder, the address of a node, and a folder that `lockstep certs`
// has filled. The exported names are read from the source, so GORM need not be downloaded. The
// names of parameters are left out.
package main

import (
	"database/sql"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"lockstep"
)

func typesOf(fields *ast.FieldList) string {
	var texts []string
	if fields != nil {
		for _, field := range fields.List {
			for range max(1, len(field.Names)) {
				texts = append(texts, typeOf(field.Type))
			}
		}
	}
	return "(" + strings.Join(texts, ", ") + ")"
}

func typeOf(expression ast.Expr) string {
	if function, ok := expression.(*ast.FuncType); ok {
		return "func" + typesOf(function.Params) + " " + typesOf(function.Results)
	}
	return strings.ReplaceAll(types.ExprString(expression), "interface{}", "any")
}

func describeType(name string, definition ast.Expr) {
	switch kind := definition.(type) {
	case *ast.StructType:
		fmt.Println(name, "struct")
		for _, field := range kind.Fields.List {
			tag := ""
			if field.Tag != nil {
				tag = " " + field.Tag.Value
			}
			if text := typeOf(field.Type); len(field.Names) == 0 && ast.IsExported(text[strings.LastIndexAny(text, ".*")+1:]) {
				fmt.Println(name, "embeds", text+tag)
			}
			for _, each := range field.Names {
				if each.IsExported() {
					fmt.Println(name+"."+each.Name, typeOf(field.Type)+tag)
				}
			}
		}
	case *ast.InterfaceType: // One line for all methods, because a new one breaks the types that implement it.
		var methods []string
		for _, method := range kind.Methods.List {
			methods = append(methods, strings.TrimPrefix(fmt.Sprint(method.Names, " ", typeOf(method.Type)), "[] "))
		}
		fmt.Println(name, "interface", strings.Join(methods, "; "))
	default:
		fmt.Println(name, typeOf(definition))
	}
}

func describeFile(path string, entry fs.DirEntry, err error) error {
	if err == nil && entry.IsDir() && (entry.Name() == "internal" || entry.Name() == "testdata") {
		return fs.SkipDir
	}
	if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
		return err
	}
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
	if err != nil {
		return err
	}
	prefix := filepath.Join("lockstep", filepath.Dir(path)) + "."
	for _, declaration := range file.Decls {
		switch found := declaration.(type) {
		case *ast.FuncDecl:
			if found.Recv == nil && found.Name.IsExported() {
				fmt.Println(prefix+found.Name.Name, typeOf(found.Type))
			} else if found.Name.IsExported() {
				receiver := typeOf(found.Recv.List[0].Type)
				if name := strings.TrimPrefix(receiver, "*"); ast.IsExported(name) {
					fmt.Printf("%s(*%s).%s %s\n", prefix, name, found.Name.Name, typeOf(found.Type))
					if name == receiver {
						fmt.Printf("%s%s.%s %s\n", prefix, name, found.Name.Name, typeOf(found.Type))
					}
				}
			}
		case *ast.GenDecl:
			for _, spec := range found.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					if spec.Name.IsExported() {
						describeType(prefix+spec.Name.Name, spec.Type)
					}
				case *ast.ValueSpec:
					for _, name := range spec.Names {
						if name.IsExported() {
							fmt.Println(prefix+name.Name, found.Tok)
						}
					}
				}
			}
		}
	}
	return nil
}

func execute(dsn, query string) error {
	db, err := sql.Open("lockstep", dsn)
	if err == nil {
		defer db.Close()
		_, err = db.Exec(query)
	}
	return err
}

func main() {
	if err := os.Chdir(os.Args[1]); err != nil {
		panic(err)
	}
	if err := filepath.WalkDir(".", describeFile); err != nil {
		panic(err)
	}
	node, certificates := os.Args[2], os.Args[3]
	names := []string{node, node + "," + node, "lockstep://" + node, "http://app:secret@" + node + ",http://" + node}
	for _, option := range strings.Fields(`user=app&password=secret tls=off timeout=5s node_timeout=1500ms txlock=deferred
		txlock=immediate _txlock=exclusive loc=UTC _loc=auto foreign_keys=on fk=1 _fk=true automatic_index=off case_sensitive_like=on
		count_changes=off full_column_names=off ignore_check_constraints=off legacy_alter_table=off query_only=on recursive_triggers=on
		reverse_unordered_selects=off short_column_names=on trusted_schema=off read_level=session read_level=linearizable
		prefer_first=on unknown=1`) {
		names = append(names, node+"?"+option)
	}
	for _, dsn := range names {
		fmt.Println("DSN", dsn, "works:", execute(dsn, "SELECT 1") == nil)
	}
	// These are only parsed, and no node is contacted.
	for _, dsn := range []string{"db1", "http://db1", "https://db1", "db1?tls=on", "db1?ca_file=TLS/ca.pem",
		"db1?cert_file=TLS/client.pem&key_file=TLS/client.key"} {
		if config, err := lockstep.ParseDSN(strings.ReplaceAll(dsn, "TLS", certificates)); err == nil {
			fmt.Println("DSN", dsn, "means", config.Addresses, "with TLS:", config.TLS != nil)
		}
	}
	_ = execute(node, "CREATE TABLE for_go(id INTEGER PRIMARY KEY, v NOT NULL CHECK(v > 0), parent REFERENCES for_go)")
	kinds := map[string]error{"ErrConstraint": lockstep.ErrConstraint, "ErrUnique": lockstep.ErrUnique, "ErrNotNull": lockstep.ErrNotNull,
		"ErrCheck": lockstep.ErrCheck, "ErrForeignKey": lockstep.ErrForeignKey}
	for _, rows := range []string{"(1, 1, NULL), (1, 1, NULL)", "(1, NULL, NULL)", "(1, 0, NULL)", "(1, 1, 9)"} {
		err := execute(node+"?fk=on", "INSERT INTO for_go VALUES"+rows)
		for name, kind := range kinds {
			if failure := new(lockstep.Error); errors.Is(err, kind) && errors.As(err, &failure) {
				fmt.Println("inserting", rows, "is", name, "with the code", failure.Code)
			}
		}
	}
}
