"""Creates the tables of the models that inherit and copy keys."""
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("ledger", "0001_initial")]
    operations = [
        migrations.CreateModel("Person", [
            ("id", models.AutoField(primary_key=True)),
            ("name", models.TextField(unique=True)),
        ]),
        migrations.CreateModel("Clerk", [
            ("person_ptr", models.OneToOneField("Person", models.CASCADE, auto_created=True,
                                                parent_link=True, primary_key=True)),
        ], bases=("ledger.person",)),
        migrations.CreateModel("Desk", [
            ("clerk", models.OneToOneField("Clerk", models.CASCADE, primary_key=True)),
        ]),
        migrations.CreateModel("Task", [
            ("id", models.AutoField(primary_key=True)),
            ("desk", models.ForeignKey("Desk", models.CASCADE, null=True)),
        ]),
    ]
