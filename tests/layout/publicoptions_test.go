package layout_test

import (
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// This file finds the options of the public API by their types:
//
//   - A functional option is a function, variable or constant that yields an option type. That is a
//     function or interface type of the API that some variadic parameter has.
//   - An option field is an exported field of a struct that programs pass to the API, or call
//     methods of, and never get from it. As in ergo, a struct whose name starts with Message is one
//     that actors get. A struct whose name ends with Options always counts.

// publicAPI has the exported declarations of the public packages.
type publicAPI struct {
	packages []*types.Package
	// objects are the declarations, and the methods of their types.
	objects []types.Object
	// passed and received have the types that programs pass to the API, and get from it.
	passed, received map[*types.Named]bool
}

// isPublic reports whether a package is for other programs.
func (p *sourcePackage) isPublic() bool {
	dirs := strings.Split(p.dir, "/")
	return len(p.files) > 0 && p.files[0].Name.Name != "main" && !slices.Contains(dirs, "internal") &&
		!slices.Contains([]string{"tests", "bench", "examples"}, dirs[0])
}

func apiOf(tree *sourceTree) *publicAPI {
	api := &publicAPI{passed: make(map[*types.Named]bool), received: make(map[*types.Named]bool)}
	for importPath, p := range tree.packages {
		if p.isPublic() {
			declared, _ := tree.Import(importPath) // it is in the tree
			api.add(declared)
		}
	}
	for _, o := range api.objects {
		if _, isType := o.(*types.TypeName); !isType {
			api.followDeclared(o.Type())
		}
	}
	return api
}

// followDeclared follows the type of a function, method, variable or constant. The receiver of a
// method is passed, unless it is an error. A method that only derives another value of its
// receiver's type, such as Servers.Text, does not make that type received.
func (a *publicAPI) followDeclared(t types.Type) {
	if f, isFunction := t.(*types.Signature); isFunction && f.Recv() != nil && !implements(f.Recv().Type(), errorInterface) {
		a.follow(f.Recv().Type(), true)
		if f.Params().Len() == 0 && f.Results().Len() == 1 && types.Identical(f.Results().At(0).Type(), f.Recv().Type()) {
			return
		}
	}
	a.follow(t, false)
}

var errorInterface = types.Universe.Lookup("error").Type().Underlying().(*types.Interface)

func (a *publicAPI) add(p *types.Package) {
	a.packages = append(a.packages, p)
	for _, name := range p.Scope().Names() {
		o := p.Scope().Lookup(name)
		if !o.Exported() {
			continue
		}
		a.objects = append(a.objects, o)
		if named := declaredType(o); named != nil {
			for method := range named.Methods() {
				if method.Exported() {
					a.objects = append(a.objects, method)
				}
			}
		}
	}
}

// declaredType returns the type that o declares or is an alias of, or nil.
func declaredType(o types.Object) *types.Named {
	if _, isType := o.(*types.TypeName); !isType {
		return nil
	}
	named, _ := types.Unalias(o.Type()).(*types.Named)
	return named
}

// follow records a type and its parts as passed or received. The parameters of a function go in the
// direction opposite to that of the function.
func (a *publicAPI) follow(t types.Type, isPassed bool) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		seen := a.received
		if isPassed {
			seen = a.passed
		}
		if !seen[t.Origin()] {
			seen[t.Origin()] = true
			a.follow(t.Underlying(), isPassed)
		}
	case *types.Signature:
		for parameter := range t.Params().Variables() {
			a.follow(parameter.Type(), !isPassed)
		}
		for result := range t.Results().Variables() {
			a.follow(result.Type(), isPassed)
		}
	case *types.Struct:
		for _, field := range exportedFields(t) {
			a.follow(field.Type(), isPassed)
		}
	case *types.Interface:
		for _, o := range a.objects {
			if named := declaredType(o); isPassed && t != errorInterface && named != nil && implements(named, t) {
				a.follow(named, true)
			}
		}
	case interface{ Elem() types.Type }:
		a.follow(t.Elem(), isPassed)
	}
}

func exportedFields(s *types.Struct) []*types.Var {
	return slices.DeleteFunc(slices.Collect(s.Fields()), func(field *types.Var) bool { return !field.Exported() })
}

// implements reports whether a type or its pointer has the methods of an interface that has some.
// Unlike types.Implements, it takes a generic type, and rejects one from outside the tree.
func implements(t types.Type, i *types.Interface) bool {
	for method := range i.Methods() {
		found, _, _ := types.LookupFieldOrMethod(t, true, method.Pkg(), method.Name())
		if found == nil || !types.Identical(found.Type(), method.Type()) {
			return false
		}
	}
	return i.NumMethods() > 0
}

// optionTypes returns the function and interface types of the API that variadic parameters have.
func (a *publicAPI) optionTypes() (all []*types.Named) {
	for _, o := range a.objects {
		f, isFunction := o.Type().(*types.Signature)
		if !isFunction || !f.Variadic() {
			continue
		}
		element := f.Params().At(f.Params().Len() - 1).Type().(*types.Slice).Elem()
		named, isNamed := types.Unalias(element).(*types.Named)
		if !isNamed || !slices.Contains(a.packages, named.Obj().Pkg()) || slices.Contains(all, named) {
			continue
		}
		switch named.Underlying().(type) {
		case *types.Signature, *types.Interface:
			all = append(all, named)
		}
	}
	return all
}

// options returns the name of each option by the position of its declaration.
func (a *publicAPI) options() map[token.Pos]string {
	all, optionTypes := make(map[token.Pos]string), a.optionTypes()
	for _, o := range a.objects {
		name := o.Pkg().Name() + "." + o.Name()
		if named := declaredType(o); named != nil {
			for _, field := range a.optionFields(named) {
				all[field.Pos()] = field.Pkg().Name() + "." + named.Obj().Name() + "." + field.Name()
			}
		} else if slices.ContainsFunc(optionTypes, func(option *types.Named) bool { return yields(o.Type(), option) }) {
			all[o.Pos()] = name
		}
	}
	return all
}

func (a *publicAPI) optionFields(t *types.Named) []*types.Var {
	s, isStruct := t.Underlying().(*types.Struct)
	name := t.Obj().Name()
	isOnlyPassed := a.passed[t] && !a.received[t] && !strings.HasPrefix(name, "Message")
	if !isStruct || !isOnlyPassed && !strings.HasSuffix(name, "Options") {
		return nil
	}
	return slices.DeleteFunc(exportedFields(s), (*types.Var).Embedded) // the embedded type has the fields
}

// yields reports whether a value of type t, or the result of a function of that type, is an option.
func yields(t types.Type, option *types.Named) bool {
	if f, isFunction := t.(*types.Signature); isFunction && f.Results().Len() > 0 {
		t = f.Results().At(0).Type()
	}
	if i, isInterface := option.Underlying().(*types.Interface); isInterface {
		return implements(t, i)
	}
	return types.Identical(t, option)
}
