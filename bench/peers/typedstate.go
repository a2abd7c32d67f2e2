package main

import (
	"bytes"
	"fmt"
)

// This file has the states and the methods of the typed scenarios, which both systems run.

type typedKind string

const (
	smallKind   typedKind = "small"
	structsKind typedKind = "structs"
	bytesKind   typedKind = "bytes"
	// batchKind is smallKind with Type.Batch.
	batchKind typedKind = "batch"
)

// A typedMethod takes an integer and returns one.
type typedMethod int32

const (
	fillMethod typedMethod = iota
	readMethod
	// inspectMethod is readMethod in a handler that may change the state.
	inspectMethod
	addMethod
	typedMethods
)

// typedState is a count, beside a payload that determines the size of the state.
type typedState[P any] struct {
	Count   int64
	Payload P
}

func (s *typedState[P]) fill(count int64, payload P) int64 {
	s.Count, s.Payload = count, payload
	return s.Count
}

// read adds an offset to its result, so that the reply to another request is detected.
func (s *typedState[P]) read(offset int64) int64 { return s.Count + offset }

func (s *typedState[P]) add(amount int64) int64 {
	s.Count += amount
	return s.Count
}

// largeStateBytes is the approximate size of an encoded large state.
const largeStateBytes = 4000

type orderLine struct {
	ID, Name        string
	Quantity, Price int64
}

// orderLines is the number of lines whose encoding has largeStateBytes.
const orderLines = 60

func smallPayload() int64 { return 1 }

func bytesPayload() []byte { return bytes.Repeat([]byte{'x'}, largeStateBytes) }

func structsPayload() []orderLine {
	lines := make([]orderLine, orderLines)
	for i := range lines {
		lines[i] = orderLine{ID: fmt.Sprintf("sku-%06d", i), Name: fmt.Sprintf("article %04d", i), Quantity: 1, Price: 1000 + int64(i)}
	}
	return lines
}
