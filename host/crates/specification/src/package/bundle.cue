// Package bundle applies a bundle's patch, remove and exclude to the manifests that `@embed(type=kubernetes)` has read.
// Nothing here is a definition, because that would close the manifests.
package bundle

import "list"

template: {
	// The manifests, by kind and name.
	objects: {}

	bundle: {
		@embedded()

		// Every object has a field, so that patterns apply to it.
		patch: close({for kind, named in objects {(kind): close({for name, _ in named {(name): {}}})}})
		remove: close({for kind, named in objects {(kind): close({for name, _ in named {(name): {}}})}})
		exclude: close({for kind, named in objects {(kind): close({for name, _ in named {(name): *false | bool}})}})

		resources: close({
			for kind, named in objects {
				(kind): close({
					for name, object in named if !exclude[kind][name] {
						let edits = {set: patch[kind][name], drop: remove[kind][name]}
						let isEdited = len(patch[kind][name])+len(remove[kind][name]) > 0
						(name): {
							if isEdited {manifest: (_editors[0] & edits & {original: object}).result}
							if !isEdited {manifest: object}
						}
					}
				})
			}
		})
	}
}

// CUE has no recursion, so each level of a manifest has its own editor. An editor never tests a value that replaces a scalar, because
// that value may be sensitive or unknown.
_editors: [for level in list.Range(0, 64, 1) {
	// A struct or a list, and the parts of patch and remove that apply to it.
	original: _
	set:      _
	drop: {}

	let isList = original[0:0] != _|_
	let isReplaced = [if [for _ in set {}] == _|_ {true}, if isList {set[0:0] != _|_}, false][0]

	// The key of a list element is its name, or else its index.
	let names = {if isList for index, element in original if (element.name & string) != _|_ {"\(index)": element.name}}
	let keys = {for at, _ in original {"\(at)": *names["\(at)"] | "\(at)"}}
	let exists = {for key in keys {(key): true}}

	// A pattern only applies to the fields that exist. In a patch, only named elements are certain to be structs.
	let sets = {set, for name in names {(name): {}}}
	let drops = {drop, for key in keys {(key): _}}
	let isSet = {for key, _ in sets {(key): true}}
	let isDropped = {for key, value in drops if (value & false) == _|_ if (value & true) != _|_ {(key): true}}
	let dropsBelow = {for key, value in drops if (value & false) == _|_ if (value & true) == _|_ {(key): true}}

	let edited = {
		for at, value in original let key = keys["\(at)"] if isDropped[key] == _|_ {
			let isComposite = [for _ in value {}] != _|_
			let below = {original: value, set: [if isSet[key] != _|_ {sets[key]}, {}][0], drop: [if dropsBelow[key] != _|_ {drops[key]}, {}][0]}
			"\(at)": [
				if isSet[key] == _|_ && dropsBelow[key] == _|_ {value},
				if isComposite {(_editors[level+1] & below).result},
				if dropsBelow[key] == _|_ {sets[key]},
				error("remove names a part of this value, but it has none"),
			][0]
		}
	}

	let mistakes = [
		for key, value in drop if (value & bool) == _|_ if (value & {}) == _|_ {"remove must have true or false for \"\(key)\""},
		for key, value in drop if exists[key] == _|_ if (value & false) == _|_ {"remove names \"\(key)\", which the manifest does not have"},
		if isList for key, _ in set if key != "$append" && exists[key] == _|_ {
			"patch names \"\(key)\", but the list has no such element; use $append to add one"
		},
	]

	result: [
		if isReplaced {set},
		if len(mistakes) > 0 {error(mistakes[0])},
		if isList {[
			for at, _ in original if isDropped[keys["\(at)"]] == _|_ {edited["\(at)"]},
			if isSet.$append != _|_ for element in set.$append {element},
		]},
		{
			for key, value in edited {(key): value}
			for key, value in set if exists[key] == _|_ || isDropped[key] != _|_ {(key): value}
		},
	][0]
}]
