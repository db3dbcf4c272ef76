// What GORM's inserts have written into their objects, and how that is undone.

package lockstepgorm

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"

	"gorm.io/gorm/schema"
)

// insertion has the objects of one INSERT, and what they lacked before it.
type insertion struct {
	schema  *schema.Schema
	objects []object
	maps    []insertedMap
	once    sync.Once
}

type object struct {
	value     reflect.Value   // An addressable struct.
	generated []*schema.Field // The fields that were zero, and that the database fills.
	lost      []any           // After undo, the columns as they were before it.
}

type insertedMap struct{ value, before map[string]any }

func (in *insertion) add(ctx context.Context, value reflect.Value) {
	switch value.Kind() {
	case reflect.Pointer, reflect.Interface:
		in.add(ctx, value.Elem())
	case reflect.Slice, reflect.Array:
		for i := range value.Len() {
			in.add(ctx, value.Index(i))
		}
	case reflect.Map:
		if row, ok := value.Interface().(map[string]any); ok {
			in.maps = append(in.maps, insertedMap{row, maps.Clone(row)})
		}
	case reflect.Struct:
		if in.schema == nil || value.Type() != in.schema.ModelType || !value.CanAddr() {
			return
		}
		each := object{value: value}
		for _, field := range in.schema.FieldsWithDefaultDBValue {
			if _, isZero := field.ValueOf(ctx, value); isZero {
				each.generated = append(each.generated, field)
			}
		}
		in.objects = append(in.objects, each)
	}
}

func (in *insertion) undo() {
	in.once.Do(func() {
		for i := range in.objects {
			each := &in.objects[i]
			columns := in.columnsOf(each.value)
			for _, field := range each.generated {
				if _, isZero := field.ValueOf(context.Background(), each.value); !isZero {
					field.ReflectValueOf(context.Background(), each.value).SetZero()
					each.lost = columns
				}
			}
		}
		for _, each := range in.maps {
			maps.DeleteFunc(each.value, func(name string, _ any) bool {
				_, wasGiven := each.before[name]
				return !wasGiven
			})
		}
	})
}

func (in *insertion) columnsOf(value reflect.Value) (columns []any) {
	for _, name := range in.schema.DBNames {
		column, _ := in.schema.FieldsByDBName[name].ValueOf(context.Background(), value)
		if target := reflect.Indirect(reflect.ValueOf(column)); target.IsValid() {
			column = target.Interface()
		}
		columns = append(columns, column)
	}
	return columns
}

// journal has the insertions of one call of RunTransaction.
type journal struct {
	sync.Mutex
	current []*insertion
	lost    map[string][]any // The columns of the objects that have lost their keys, by rowName.
}

func (j *journal) endAttempt(mayHaveCommitted bool) {
	j.Lock()
	defer j.Unlock()
	if mayHaveCommitted {
		return
	}
	for _, in := range j.current {
		in.undo()
		for _, each := range in.objects {
			if each.lost == nil {
				continue
			}
			if j.lost == nil {
				j.lost = map[string][]any{}
			}
			j.lost[in.rowName(each.lost)] = each.lost
		}
	}
	j.current = nil
}

// rowName consists of the table and the primary key.
func (in *insertion) rowName(columns []any) string {
	name := in.schema.Table
	for _, key := range in.schema.PrimaryFieldDBNames {
		name += fmt.Sprint(" ", columns[slices.Index(in.schema.DBNames, key)])
	}
	return name
}

// add refuses what Association.Append leaves behind in a failed attempt, where undo cannot reach it:
// a copy of an object with the lost key, or a slice that now has the same object twice.
func (j *journal) add(in *insertion) error {
	j.Lock()
	defer j.Unlock()
	if j.lost != nil {
		seen := map[uintptr]bool{}
		for _, each := range in.objects {
			columns := in.columnsOf(each.value)
			isTwice := seen[each.value.UnsafeAddr()] && len(each.generated) > 0
			if isTwice || reflect.DeepEqual(columns, j.lost[in.rowName(columns)]) {
				return fmt.Errorf("lockstepgorm: a %s is left over from a failed attempt of this transaction, and could overwrite "+
					"or duplicate a row; load or build the objects of Association.Append inside the transaction's function", in.schema.Name)
			}
			seen[each.value.UnsafeAddr()] = true
		}
	}
	j.current = append(j.current, in)
	return nil
}

// clear notes that the keys of these objects are valid in the current attempt, because it has drawn
// them again or has read their rows.
func (j *journal) clear(in *insertion, onlyGenerated bool) {
	j.Lock()
	defer j.Unlock()
	for _, each := range in.objects {
		if len(j.lost) > 0 && (len(each.generated) > 0 || !onlyGenerated) {
			delete(j.lost, in.rowName(in.columnsOf(each.value)))
		}
	}
}
