// Package lists has the operations on slices that package slices lacks.
package lists

import "slices"

// Map returns the result of f for each element. The result for an empty list is nil.
func Map[E, R any](list []E, f func(E) R) []R {
	results := slices.Grow([]R(nil), len(list))
	for _, e := range list {
		results = append(results, f(e))
	}
	return results
}

// Filter returns the elements that fulfill a condition, or nil.
func Filter[E any](list []E, condition func(E) bool) (some []E) {
	for _, e := range list {
		if condition(e) {
			some = append(some, e)
		}
	}
	return some
}

// AppendNew appends the elements that the list does not have yet.
func AppendNew[S ~[]E, E comparable](list S, more ...E) S {
	for _, e := range more {
		if !slices.Contains(list, e) {
			list = append(list, e)
		}
	}
	return list
}

// Unique returns the first occurrence of each element.
func Unique[E comparable](list []E) []E { return AppendNew([]E(nil), list...) }

// Without returns a copy of a list without some elements.
func Without[E comparable](list, unwanted []E) []E {
	isUnwanted := Set(unwanted)
	return slices.DeleteFunc(slices.Clone(list), func(e E) bool { return isUnwanted[e] })
}

// Set returns a map that is true for the elements of a list.
func Set[E comparable](list []E) map[E]bool {
	set := make(map[E]bool, len(list))
	for _, e := range list {
		set[e] = true
	}
	return set
}
