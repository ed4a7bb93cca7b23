// Writes types.txt from the Go types of Kubernetes and OpenShift:
//
//	go run generate.go > types.txt
//
// The .proto files are not enough: only the Go types say how a field looks in JSON.
package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The newest release comes first. Older ones only add the types and fields that were removed since.
var releases = [][]string{
	{"k8s.io/api@v0.37.1", "k8s.io/apimachinery@v0.37.1", "github.com/openshift/api@v0.0.0-20260805160557-b61243060d5f"},
	{"k8s.io/api@v0.34.4", "k8s.io/apimachinery@v0.34.4"},
	{"k8s.io/api@v0.28.4", "k8s.io/apimachinery@v0.34.4"},
}

var (
	neverStored = regexp.MustCompile(`^k8s.io/api/(extensions|apps/v1beta|authentication|authorization|apidiscovery|imagepolicy)`)
	groupName   = regexp.MustCompile(`\bGroupName\s+= "(.*)"`)
	scalars     = []string{"string", "bool", "int32", "int64"}
	shorten     = strings.NewReplacer("k8s.io/api/", "", "github.com/openshift/api/", "openshift.",
		"k8s.io/apimachinery/pkg/apis/", "", "k8s.io/apimachinery/pkg/", "", "/", ".")
)

// The types that write their own JSON. protobuf.rs has the rule for each.
var special = map[string]map[int]string{
	"meta.v1.Time":            {1: "seconds one int64", 2: "nanos one int32"},
	"meta.v1.MicroTime":       {1: "seconds one int64", 2: "nanos one int32"},
	"meta.v1.FieldsV1":        {1: "raw one json inline"},
	"runtime.RawExtension":    {1: "raw one json inline"},
	"api.resource.Quantity":   {1: "string one string inline"},
	"util.intstr.IntOrString": {1: "type one int64", 2: "intVal one int32", 3: "strVal one string"},
}

// The result: the fields of each message by their numbers, and the apiVersion of each kind.
var (
	messages    = maps.Clone(special)
	apiVersions = map[string]string{}
)

type declaration struct {
	pkg, name string
	file      *ast.File
	expr      ast.Expr
	// A named list or map that protobuf wraps in a message.
	wrapped bool
}

type release struct {
	modules  map[string]string
	packages map[string]map[string]*declaration
	seen     map[string]bool
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func (r *release) directory(pkg string) string {
	for module, directory := range r.modules {
		if rest, ok := strings.CutPrefix(pkg, module+"/"); ok {
			return filepath.Join(directory, rest)
		}
	}
	panic("no module has " + pkg)
}

func (r *release) declarations(pkg string) map[string]*declaration {
	if found, ok := r.packages[pkg]; ok {
		return found
	}
	found := map[string]*declaration{}
	proto, _ := os.ReadFile(r.directory(pkg) + "/generated.proto")
	for _, name := range must(filepath.Glob(r.directory(pkg) + "/*.go")) {
		if strings.Contains(filepath.Base(name), "generated") || strings.HasSuffix(name, "_test.go") {
			continue
		}
		file := must(parser.ParseFile(token.NewFileSet(), name, nil, 0))
		ast.Inspect(file, func(node ast.Node) bool {
			if spec, ok := node.(*ast.TypeSpec); ok {
				_, isStruct := spec.Type.(*ast.StructType)
				wrapped := !isStruct && strings.Contains(string(proto), "\nmessage "+spec.Name.Name+" {")
				found[spec.Name.Name] = &declaration{pkg, spec.Name.Name, file, spec.Type, wrapped}
			}
			_, isFunction := node.(*ast.FuncDecl)
			return !isFunction
		})
	}
	r.packages[pkg] = found
	return found
}

func importPath(file *ast.File, name string) string {
	for _, spec := range file.Imports {
		pkg := must(strconv.Unquote(spec.Path.Value))
		if (spec.Name != nil && spec.Name.Name == name) || (spec.Name == nil && path.Base(pkg) == name) {
			return pkg
		}
	}
	panic("no import " + name)
}

type fieldType struct {
	shape, name                 string
	pointer, canBeNil, isStruct bool
}

func (r *release) resolve(in *declaration, expr ast.Expr) fieldType {
	switch expr := expr.(type) {
	case *ast.StarExpr:
		target := r.resolve(in, expr.X)
		target.pointer, target.canBeNil = true, true
		return target
	case *ast.ArrayType:
		if fmt.Sprint(expr.Elt) == "byte" {
			return fieldType{shape: "one", name: "bytes", canBeNil: true}
		}
		return fieldType{shape: "list", name: r.resolve(in, expr.Elt).name, canBeNil: true}
	case *ast.MapType:
		return fieldType{shape: "map", name: r.resolve(in, expr.Value).name, canBeNil: true}
	case *ast.SelectorExpr:
		pkg := importPath(in.file, fmt.Sprint(expr.X))
		if pkg == "time" && expr.Sel.Name == "Duration" {
			return fieldType{shape: "one", name: "int64"}
		}
		return r.named(pkg, expr.Sel.Name)
	case *ast.Ident:
		if slices.Contains(scalars, expr.Name) {
			return fieldType{shape: "one", name: expr.Name}
		}
		if expr.Name == "int" || expr.Name == "uint32" {
			return fieldType{shape: "one", name: "int64"}
		}
		return r.named(in.pkg, expr.Name)
	}
	panic("unsupported type in " + in.name)
}

// Resolves a named type, and adds its message.
func (r *release) named(pkg, typeName string) fieldType {
	name, d := shorten.Replace(pkg)+"."+typeName, r.declarations(pkg)[typeName]
	if d == nil || name == "meta.v1.Duration" {
		panic("no rule for " + name)
	}
	body, isStruct := d.expr.(*ast.StructType)
	if !isStruct && (!d.wrapped || r.resolve(d, d.expr).isStruct) {
		return r.resolve(d, d.expr)
	}
	if !r.seen[name] && special[name] == nil {
		r.seen[name] = true
		fields := map[int]string{}
		if isStruct {
			fields = r.fields(d, body)
		} else {
			items := r.resolve(d, d.expr)
			fields[1] = fmt.Sprintf("items %s %s inline", items.shape, items.name)
		}
		maps.Copy(fields, messages[name])
		messages[name] = fields
	}
	return fieldType{shape: "one", name: name, isStruct: isStruct, canBeNil: !isStruct}
}

func (r *release) fields(d *declaration, body *ast.StructType) map[int]string {
	fields := map[int]string{}
	for _, field := range body.Fields.List {
		if field.Tag == nil {
			continue
		}
		tag := reflect.StructTag(must(strconv.Unquote(field.Tag.Value)))
		proto, options := strings.Split(tag.Get("protobuf"), ","), strings.Split(tag.Get("json"), ",")
		if len(proto) < 2 {
			continue
		}
		name, t, rule := options[0], r.resolve(d, field.Type), ""
		omitEmpty, omitZero := slices.Contains(options, "omitempty"), slices.Contains(options, "omitzero")
		if name == "" && len(field.Names) > 0 {
			name = field.Names[0].Name
		}
		switch {
		case name == "":
			name, rule = "embedded", " inline"
		case !t.pointer && (omitZero || (omitEmpty && !t.isStruct)):
			rule = " omitzero"
		case t.canBeNil && !omitEmpty && !omitZero:
			rule = " null"
		}
		fields[must(strconv.Atoi(proto[1]))] = fmt.Sprintf("%s %s %s%s", name, t.shape, t.name, rule)
	}
	return fields
}

func embeds(d *declaration, name string) bool {
	body, ok := d.expr.(*ast.StructType)
	return ok && slices.ContainsFunc(body.Fields.List, func(field *ast.Field) bool {
		selector, ok := field.Type.(*ast.SelectorExpr)
		return ok && selector.Sel.Name == name
	})
}

func (r *release) addKinds(pkg string) {
	register := must(os.ReadFile(r.directory(pkg) + "/register.go"))
	apiVersion := path.Join(string(groupName.FindSubmatch(register)[1]), path.Base(pkg))
	for name, d := range r.declarations(pkg) {
		if embeds(d, "TypeMeta") && embeds(d, "ObjectMeta") {
			apiVersions[r.named(pkg, name).name] = " " + apiVersion
		}
	}
}

func main() {
	fmt.Println("# Written by generate.go; do not edit. schema.rs describes the format.")
	fmt.Println("# Derived from these Go modules (Apache-2.0; copyright The Kubernetes Authors, and Red Hat, Inc.):")
	for _, modules := range releases {
		fmt.Println("#", strings.Join(modules, " "))
		r := release{map[string]string{}, map[string]map[string]*declaration{}, map[string]bool{}}
		for _, module := range modules {
			var found struct{ Path, Dir string }
			must(0, json.Unmarshal(must(exec.Command("go", "mod", "download", "-json", module).Output()), &found))
			r.modules[found.Path] = found.Dir
		}
		for module, directory := range r.modules {
			for _, file := range must(filepath.Glob(directory + "/*/v*/generated.proto")) {
				if pkg := module + strings.TrimPrefix(filepath.Dir(file), directory); !neverStored.MatchString(pkg) {
					r.addKinds(pkg)
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(messages)) {
		fmt.Println(name + apiVersions[name])
		for _, number := range slices.Sorted(maps.Keys(messages[name])) {
			fmt.Println("", number, messages[name][number])
		}
	}
}
