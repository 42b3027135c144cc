// Package luna12 converts the database of a Luna 1.2 head.
//
// Luna 1.2 stored its objects in the MongoDB database "luna", with one collection for each type. [Read] reads the
// output of MongoDB's tools: a mongodump directory, a mongodump archive, or mongoexport files in extended JSON.
// MongoDB itself is not needed. [Convert] returns an inventory.Document, which "luna apply" accepts, and a [Report]
// with everything that could not be kept unchanged.
package luna12
