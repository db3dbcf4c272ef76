// Reads Kubernetes manifests as Kubernetes' own types, strictly: a field that does not exist, or that has another
// type, is an error. The files are arguments.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/yaml"
	strict "sigs.k8s.io/yaml"
)

// What a manifest may hold, by apiVersion and kind.
var types = map[string]func() any{
	"apps/v1 StatefulSet": func() any { return new(appsv1.StatefulSet) },
	"batch/v1 Job":        func() any { return new(batchv1.Job) },
	"v1 Service":          func() any { return new(corev1.Service) },
}

func check(document []byte) (string, error) {
	var head struct{ APIVersion, Kind string }
	if err := strict.Unmarshal(document, &head); err != nil {
		return "", err
	}
	name := head.APIVersion + " " + head.Kind
	make, known := types[name]
	if !known {
		return name, errors.New("unknown kind")
	}
	return name, strict.UnmarshalStrict(document, make())
}

func main() {
	for _, path := range os.Args[1:] {
		text, err := os.ReadFile(path)
		documents := yaml.NewDocumentDecoder(io.NopCloser(bytes.NewReader(text)))
		buffer := make([]byte, len(text)+1)
		for count := 0; err == nil; count++ {
			var size int
			if size, err = documents.Read(buffer); errors.Is(err, io.EOF) {
				err = nil
				if count == 0 {
					err = errors.New("the file contains no manifest")
				}
				break
			}
			name := ""
			if err == nil {
				name, err = check(buffer[:size])
			}
			if err == nil {
				fmt.Printf("%s: %s is valid\n", path, name)
			} else {
				err = fmt.Errorf("%s: %w", name, err)
			}
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s: %v\n", path, err)
			os.Exit(1)
		}
	}
}
