<?php

// Prints what Eloquent returns for schema changes, casts, relations, errors and transactions.

use Illuminate\Database\{Capsule\Manager as DB, Eloquent, QueryException, Schema\Blueprint};

require 'Illuminate/autoload.php';

class Item extends Eloquent\Model
{
    public $timestamps = false;
    protected $guarded = [];
    protected $casts = ['details' => 'array', 'sold' => 'boolean', 'day' => 'date'];

    public function children(): Eloquent\Relations\HasMany
    {
        return $this->hasMany(self::class);
    }
}

function refused(callable $action): void
{
    try {
        $action();
        throw new LogicException('the statement should have failed');
    } catch (QueryException $e) {
        var_dump($e->errorInfo);
    }
}

touch('app.db');
$manager = new DB();
$manager->addConnection(['driver' => 'sqlite', 'database' => 'app.db', 'foreign_key_constraints' => true]);
$manager->setAsGlobal();
$manager->bootEloquent();
DB::schema()->create('items', function (Blueprint $table): void {
    $table->id();
    $table->foreignId('item_id')->nullable()->constrained()->cascadeOnDelete();
    $table->string('name')->unique();
    $table->json('details')->nullable();
    $table->boolean('sold')->default(false);
    $table->date('day')->nullable();
});
Item::create(['name' => 'truncated']);
Item::truncate();
$first = Item::create(['name' => 'Zoë 📚', 'details' => ['size' => 3], 'day' => '2020-02-29']);
$first->children()->createMany([['name' => 'a'], ['name' => 'b']]);
var_dump(Item::upsert([['name' => 'a', 'sold' => true], ['name' => 'c', 'sold' => true]], 'name'));
var_dump(Item::where('details->size', 3)->whereYear('day', '2020')->with('children')->get()->toArray());

refused(fn () => Item::create(['name' => 'a']));
refused(fn () => Item::create(['name' => 'orphan', 'item_id' => 99]));
DB::transaction(function (): void {
    var_dump(Item::firstOrCreate(['name' => 'kept'])->id);
    refused(fn () => DB::transaction(fn () => Item::query()->delete() && Item::create(['name' => null])));
});

DB::schema()->table('items', fn (Blueprint $table) => $table->decimal('price')->default(1.5));
Item::chunkById(2, fn ($items) => $items->each->increment('price', 0.25));
$first->delete();
var_dump(DB::schema()->hasTable('items'), DB::schema()->getColumnListing('items'), Item::cursor()->toJson());
