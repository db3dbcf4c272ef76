<?php

// Prints what Doctrine's ORM and DBAL return for schema changes, types, DQL, errors and transactions.

use Doctrine\DBAL\{DriverManager, Exception\DriverException};
use Doctrine\ORM\{EntityManager, Mapping as ORM, ORMSetup, Tools\SchemaTool};

require 'Doctrine/ORM/autoload.php';
require 'Symfony/Component/Cache/autoload.php';

#[ORM\Entity]
class Item
{
    #[ORM\Id, ORM\Column, ORM\GeneratedValue]
    public int $id;
    #[ORM\Version, ORM\Column(type: 'integer')]
    public int $version;

    public function __construct(
        #[ORM\Column(unique: true)] public string $name,
        #[ORM\ManyToOne] public ?Item $parent = null,
        #[ORM\Column] public array $details = ['size' => 3],
        #[ORM\Column] public float $price = 19.5,
        #[ORM\Column] public DateTime $day = new DateTime('2020-02-29'),
    ) {
    }
}

function refused(callable $action): void
{
    try {
        $action();
        throw new LogicException('the statement should have failed');
    } catch (DriverException $e) {
        var_dump($e::class, $e->getMessage());
    }
}

$db = DriverManager::getConnection(['driver' => 'pdo_sqlite', 'path' => 'app.db']);
$db->setNestTransactionsWithSavepoints(true);
$manager = new EntityManager($db, ORMSetup::createAttributeMetadataConfiguration([], true));
$classes = [$manager->getClassMetadata(Item::class)];
$tool = new SchemaTool($manager);
$tool->createSchema($classes);
$manager->persist($first = new Item('Zoë 📚'));
$manager->persist(new Item('child', $first));
$manager->flush();
$first->price = 0.25;
$manager->flush();
var_dump($manager->createQuery('SELECT i, p FROM Item i JOIN i.parent p')->getArrayResult());
var_dump($manager->createQuery('UPDATE Item i SET i.price = i.price * 2')->execute());

refused(fn () => $db->update('Item', ['name' => 'child'], ['id' => 1]));
refused(fn () => $db->fetchOne('SELECT * FROM missing'));
$db->transactional(function () use ($db): void {
    $db->update('Item', ['name' => 'kept'], ['id' => 2]);
    refused(fn () => $db->transactional(fn () => $db->delete('Item', ['id' => 2]) && $db->insert('Item', ['id' => 3])));
});

// Doctrine removes the column by copying the rows through a TEMP table.
$db->executeStatement('ALTER TABLE Item ADD COLUMN extra INTEGER');
var_dump($tool->getUpdateSchemaSql($classes));
$tool->updateSchema($classes);
var_dump($db->createSchemaManager()->listTableNames(), $db->fetchAllAssociative('SELECT * FROM Item'));
