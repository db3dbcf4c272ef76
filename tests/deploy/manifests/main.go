// Command manifests parses Kubernetes manifests strictly as Kubernetes' own types: an unknown field, a repeated
// field or a value of the wrong type is an error. It then checks the references between the objects of each file.
//
//	manifests [-json] FILE...
//
// With -json it prints each file's objects as one JSON array, for the tests that run them.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/yaml"
	strictjson "sigs.k8s.io/json"
	strictyaml "sigs.k8s.io/yaml"
)

// What a manifest may hold, by apiVersion and kind.
var types = map[string]func() metav1.Object{
	"apps/v1 StatefulSet":           func() metav1.Object { return new(appsv1.StatefulSet) },
	"batch/v1 Job":                  func() metav1.Object { return new(batchv1.Job) },
	"policy/v1 PodDisruptionBudget": func() metav1.Object { return new(policyv1.PodDisruptionBudget) },
	"v1 ConfigMap":                  func() metav1.Object { return new(corev1.ConfigMap) },
	"v1 Service":                    func() metav1.Object { return new(corev1.Service) },
	"v1 ServiceAccount":             func() metav1.Object { return new(corev1.ServiceAccount) },
}

// parse decodes as the API server does: field names are case-sensitive, and a number is not accepted as a string.
// It returns nil for a document that has only comments.
func parse(document []byte) (metav1.Object, error) {
	text, err := strictyaml.YAMLToJSONStrict(document)
	if err != nil || string(text) == "null" {
		return nil, err
	}
	var head metav1.TypeMeta
	if err := json.Unmarshal(text, &head); err != nil {
		return nil, err
	}
	kind := head.APIVersion + " " + head.Kind
	create, known := types[kind]
	if !known {
		return nil, fmt.Errorf("unknown kind %q; if it is correct, add it to tests/deploy/manifests/main.go", kind)
	}
	object := create()
	unknownFields, err := strictjson.UnmarshalStrict(text, object)
	if err = errors.Join(append(unknownFields, err)...); err != nil {
		return nil, fmt.Errorf("%s: %w", kind, err)
	}
	return object, nil
}

func read(path string) ([]metav1.Object, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var objects []metav1.Object
	for documents := yaml.NewYAMLReader(bufio.NewReader(file)); ; {
		document, err := documents.Read()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		object, err := parse(document)
		if err != nil {
			return nil, err
		}
		if object != nil {
			objects = append(objects, object)
		}
	}
	if len(objects) == 0 {
		return nil, errors.New("the file contains no manifest")
	}
	return objects, checkReferences(objects)
}

func main() {
	asJSON := flag.Bool("json", false, "print the objects as JSON")
	flag.Parse()
	for _, path := range flag.Args() {
		objects, err := read(path)
		if err == nil && *asJSON {
			err = json.NewEncoder(os.Stdout).Encode(objects)
		} else if err == nil {
			fmt.Printf("%s: valid (objects: %d)\n", path, len(objects))
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s: %v\n", path, err)
			os.Exit(1)
		}
	}
}
